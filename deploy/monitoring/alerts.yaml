# Alerts for one standalone ledger, scraped as the job `ipledger`. The Helm chart has those for Kubernetes.
groups:
  - name: ipledger
    rules:
      - alert: IpledgerServerDown
        expr: up{job="ipledger"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus"
          description: "Look at `systemctl status ipledger` there. If all servers are down at once, the token of Prometheus may have ended."
      - alert: IpledgerServerNotReady
        expr: ipledger_ready == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not ready"
          description: "Its /readyz says why; most often etcd has no majority."
      - alert: IpledgerEtcdMemberDown
        expr: node_systemd_unit_state{name="ipledger-etcd.service", state="active"} == 0 and on (instance) ipledger_etcd_certificate_expiry_timestamp_seconds
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "etcd does not run on {{ $labels.instance }}"
          description: "The ledger stops if another member fails. Look at `systemctl status ipledger-etcd` there."
      - alert: IpledgerNoLeader
        expr: absent(ipledger_leader == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No server binds claims"
          description: "New claims wait. Addresses that are held stay so. Look at etcd with `ipledger-etcd wait`."
      - alert: IpledgerClassNearlyFull
        expr: ipledger_class_addresses{state="free"} / ignoring (state) (ipledger_class_addresses{state="total"} > 1) < 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Class {{ $labels.class }} has less than a tenth of its {{ $labels.family }} addresses left"
          description: "`ipledger describe class NAME` says what would free some."
      - alert: IpledgerControllerFails
        expr: rate(ipledger_controller_failures_total[10m]) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.controller }} fails again and again"
          description: "`journalctl -u ipledger` says which object, and why."
      - alert: IpledgerUserExpiresSoon
        expr: min(ipledger_next_user_expiry_timestamp_seconds) - time() < 14 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The credentials of a user end within two weeks"
          description: "`ipledger user list` says whose. Create a successor, then revoke the old user."
      - alert: IpledgerBackupOld
        expr: time() - ipledger_backup_timestamp_seconds > 3 * 3600 or absent(ipledger_backup_timestamp_seconds)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "No backup has succeeded for three hours"
          description: "Look at `journalctl -u ipledger-backup`, and at the node exporter."
      - alert: IpledgerCertificateExpiresSoon
        expr: ipledger_etcd_certificate_expiry_timestamp_seconds - time() < 60 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.file }} on {{ $labels.instance }} ends within two months"
          description: "Renew it with `ipledger-etcd certify`."
      - alert: IpledgerLeaksStay
        expr: sum by (ippool) (ipam_allocations_gc_candidates) > 0
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: "Addresses of {{ $labels.ippool }} have no living workload, and are not released"
          description: "`ipledger gc --dry-run` names them, and what keeps them."
      - alert: IpledgerWorkloadsLeak
        expr: sum by (ippool) (increase(ipam_allocations_gc_reclamations[1h])) > 0
        for: 6h
        labels: {severity: info}
        annotations:
          summary: "Workloads keep ending without giving back their addresses of {{ $labels.ippool }}"
          description: "The collector releases them after the grace. Look at what stops workloads on the nodes that the metric names."
