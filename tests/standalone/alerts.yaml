# For `promtool test rules`: no alert fires just short of its threshold, and each one fires beyond it.
rule_files: [/usr/share/ipledger/alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="ipledger"}', values: '1x20'}
      - {series: 'ipledger_ready', values: '1x20'}
      - {series: 'node_systemd_unit_state{name="ipledger-etcd.service", state="active"}', values: '1x20'}
      - {series: 'ipledger_leader', values: '1x20'}
      - {series: 'ipledger_class_addresses{state="total"}', values: '100x20'}
      - {series: 'ipledger_class_addresses{state="free"}', values: '11x20'}
      - {series: 'ipledger_controller_failures_total', values: '0+1x20'}
      - {series: 'ipledger_next_user_expiry_timestamp_seconds', values: '1300000x20'}
      - {series: 'ipledger_backup_timestamp_seconds', values: '0x20'}
      - {series: 'ipledger_etcd_certificate_expiry_timestamp_seconds', values: '5300000x20'}
    promql_expr_test:
      - expr: count(count by (alertname) (ALERTS{alertstate="firing"})) or vector(0)
        eval_time: 20m
        exp_samples: [{labels: "{}", value: 0}]
  - interval: 1m
    input_series:
      - {series: 'up{job="ipledger"}', values: '0x20'}
      - {series: 'ipledger_ready', values: '0x20'}
      - {series: 'node_systemd_unit_state{name="ipledger-etcd.service", state="active"}', values: '0x20'}
      - {series: 'ipledger_leader', values: '0x20'}
      - {series: 'ipledger_class_addresses{state="total"}', values: '100x20'}
      - {series: 'ipledger_class_addresses{state="free"}', values: '9x20'}
      - {series: 'ipledger_controller_failures_total', values: '0+60x20'}
      - {series: 'ipledger_next_user_expiry_timestamp_seconds', values: '1200000x20'}
      - {series: 'ipledger_backup_timestamp_seconds', values: '-11000x20'}
      - {series: 'ipledger_etcd_certificate_expiry_timestamp_seconds', values: '5100000x20'}
    promql_expr_test:
      - expr: count(count by (alertname) (ALERTS{alertstate="firing"})) or vector(0)
        eval_time: 20m
        exp_samples: [{labels: "{}", value: 9}]
  - interval: 1m
    input_series:
      - {series: 'ipam_allocations_gc_candidates{ippool="leaky"}', values: '1x480'}
      - {series: 'ipam_allocations_gc_reclamations{ippool="leaky"}', values: '0+1x480'}
      - {series: 'ipam_allocations_gc_candidates{ippool="well"}', values: '0x480'}
      - {series: 'ipam_allocations_gc_reclamations{ippool="well"}', values: '7x480'}
    promql_expr_test:
      - expr: count by (ippool) (ALERTS{alertstate="firing", ippool!=""})
        eval_time: 7h
        exp_samples: [{labels: '{ippool="leaky"}', value: 2}]
