{{- $this := dict "root" . "component" "monitoring" }}
{{- $name := include "ipledger.fullname" . }}
{{- with .Values.metrics.serviceMonitor }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name | quote }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "ipledger.labels" (merge (dict "labels" .labels) $this) | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "ipledger.selector" (dict "root" $) | nindent 6 }}
  endpoints:
    - port: http
      path: /metrics
      {{- with .interval }}
      interval: {{ . }}
      {{- end }}
---
{{- end }}
{{- end }}
{{- with .Values.metrics.prometheusRule }}
{{- if .enabled }}
{{- /* Another ipledger may be seen by the same Prometheus. */}}
{{- $core := printf "namespace=%q,service=%q" $.Release.Namespace (include "ipledger.name" (dict "root" $ "component" "core")) }}
{{- $range := printf "namespace=%q,service=%q" $.Release.Namespace (include "ipledger.name" (dict "root" $ "component" "range")) }}
{{- $collector := printf "namespace=%q,service=%q" $.Release.Namespace (include "ipledger.name" (dict "root" $ "component" "collector")) }}
{{- $provider := printf "namespace=%q,service=%q" $.Release.Namespace (include "ipledger.name" (dict "root" $ "component" "provider")) }}
{{- $collects := and $.Values.agent.enabled $.Values.collector.enabled }}
{{- $all := printf "namespace=%q,service=~\"%s-(core|range|collector|provider)\"" $.Release.Namespace $name }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name | quote }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "ipledger.labels" (merge (dict "labels" .labels) $this) | nindent 4 }}
spec:
  groups:
    - name: ipledger
      rules:
        - alert: IpledgerControllerFails
          expr: sum by (controller) (rate(ipledger_controller_failures_total{ {{- $all -}} }[10m])) > 0.1
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: "{{ "{{ $labels.controller }}" }} fails again and again"
            description: Its log says which object, and why. Bindings that exist are not touched.
        {{- $works := dict }}
        {{- if $.Values.core.enabled }}{{ $_ := set $works "binding_core" $core }}{{ end }}
        {{- if $.Values.drivers.range.enabled }}{{ $_ := set $works "range_driver" $range }}{{ end }}
        {{- if $collects }}{{ $_ := set $works "collector" $collector }}{{ end }}
        {{- if $.Values.drivers.provider.enabled }}{{ $_ := set $works "provider_driver" $provider }}{{ end }}
        {{- range $controller, $series := $works }}
        - alert: IpledgerNobodyWorks
          # A controller is told of where it works, and nowhere else.
          expr: absent(ipledger_controller_synced{ {{- $series }},controller={{ $controller | quote -}} } == 1)
          for: 5m
          labels:
            severity: critical
            controller: {{ $controller }}
          annotations:
            summary: No replica of {{ $controller }} works
            description: New claims wait, or nothing is released. Look at the leases in the release's namespace and at the rights to write them.
        {{- end }}
        - alert: IpledgerResyncFoundWork
          expr: increase(ipledger_controller_resync_found_work_total{ {{- $all -}} }[1h]) > 0
          labels:
            severity: info
          annotations:
            summary: The periodic look through everything found a change that no event had told of
            description: Nothing is wrong with the ledger. Please report it with the logs of that hour.
        {{- if $collects }}
        - alert: IpledgerLeaksStay
          expr: sum by (ippool) (ipam_allocations_gc_candidates{ {{- $collector -}} }) > 0
          for: 2h
          labels:
            severity: warning
          annotations:
            summary: Addresses of {{ "{{ $labels.ippool }}" }} have nobody who lives, and are not released
            description: "`ipledger gc` against the collector names them, and what keeps them, such as another address of the same workload that still lives."
        - alert: IpledgerWorkloadsLeak
          expr: sum by (ippool) (increase(ipam_allocations_gc_reclamations{ {{- $collector -}} }[1h])) > 0
          for: 6h
          labels:
            severity: info
          annotations:
            summary: Workloads with addresses of {{ "{{ $labels.ippool }}" }} end again and again without giving them back
            description: The collector releases them, after a while. Look at what starts and ends workloads on the nodes that the metric names.
        {{- end }}
        {{- if $.Values.drivers.provider.enabled }}
        - alert: IpledgerReservationsNotReleased
          expr: ipledger_provider_unreleased{ {{- $provider -}} } > 0 or ipledger_provider_unrecorded{ {{- $provider -}} } > 0
          for: 1h
          labels:
            severity: warning
          annotations:
            summary: The provider holds addresses that the ledger does not want
            description: They may cost money. The driver's log and the condition ReleaseFailed of the addresses say why they stay.
        - alert: IpledgerReservationsMissing
          expr: ipledger_provider_missing{ {{- $provider -}} } > 0
          for: 10m
          labels:
            severity: critical
          annotations:
            summary: The provider no longer has addresses of class {{ "{{ $labels.class }}" }}
            description: Somebody else may get these IPs, so take them out of DNS. The condition Reserved of the addresses says more.
        {{- end }}
{{- end }}
{{- end }}
