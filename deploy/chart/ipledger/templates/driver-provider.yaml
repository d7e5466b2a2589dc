{{- if .Values.drivers.provider.enabled }}
{{- $provider := .Values.provider }}
{{- $id := required "provider.clusterId: write a name that no other cluster has at this provider" $provider.clusterId }}
{{- $command := list "driver" $provider.kind (print "--cluster-id=" $id) }}
{{- with $provider.hourlyPrice }}{{ $command = append $command (printf "--hourly-price=%v" .) }}{{ end }}
{{- $container := dict }}
{{- $volumes := list }}
{{- $mounts := list }}
{{- if eq $provider.kind "aws" }}
{{- with $provider.region }}{{ $command = append $command (print "--region=" .) }}{{ end }}
{{- with $provider.url }}{{ $command = append $command (print "--endpoint-url=" .) }}{{ end }}
{{- with $provider.secret }}{{ $_ := set $container "envFrom" (list (dict "secretRef" (dict "name" .))) }}{{ end }}
{{- else }}
{{- $url := required "provider.url: write where the IPAM is, such as https://ipam.example.com" $provider.url }}
{{- $secret := required "provider.secret: name a Secret whose key `token` is an API token of the IPAM" $provider.secret }}
{{- $command = concat $command (list (print "--url=" $url) "--api-token-file=/provider/token") }}
{{- $volumes = append $volumes (dict "name" "token" "secret" (dict "secretName" $secret)) }}
{{- $mounts = append $mounts (dict "name" "token" "mountPath" "/provider" "readOnly" true) }}
{{- end }}
{{- with $provider.caConfigMap }}
{{- $volumes = append $volumes (dict "name" "ca" "configMap" (dict "name" . "items" (list (dict "key" "ca.crt" "path" "ca-certificates.crt")))) }}
{{- $mounts = append $mounts (dict "name" "ca" "mountPath" "/etc/ssl/certs" "readOnly" true) }}
{{- end }}
{{- with $mounts }}{{ $_ := set $container "volumeMounts" . }}{{ end }}
{{- $this := dict "root" . "component" "provider" "values" .Values.drivers.provider "command" $command "container" $container "volumes" $volumes }}
{{ include "ipledger.component" $this }}
---
# What the provider driver needs, and no more.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "ipledger.clusterName" $this | quote }}
  labels:
    {{- include "ipledger.labels" $this | nindent 4 }}
rules:
  - apiGroups: [local.sdn.cozystack.io]
    resources: [ipaddressclasses]
    verbs: [get, list, watch]
  # It deletes what it has allocated for a claim that got another address meanwhile.
  - apiGroups: [local.sdn.cozystack.io]
    resources: [ipaddresses]
    verbs: [get, list, watch, create, update, delete]
  # The finalizer that notes an allocation, and the annotation that says why there is none.
  - apiGroups: [local.sdn.cozystack.io]
    resources: [ipaddressclaims]
    verbs: [get, list, watch, update]
  - apiGroups: [local.sdn.cozystack.io]
    resources: [ipaddressclasses/status, ipaddresses/status]
    verbs: [patch]
  {{- if eq $provider.kind "aws" }}
  # Which network interface a Service names, and what has come of that.
  - apiGroups: [""]
    resources: [services]
    verbs: [list, watch]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch]
  {{- end }}
{{- if .Values.networkPolicy.enabled }}
---
# A network policy cannot name the hosts of a provider, or those that hand out its credentials.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "ipledger.name" $this }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "ipledger.labels" $this | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "ipledger.selector" $this | nindent 6 }}
  policyTypes: [Egress]
  egress:
    - ports:
        - protocol: TCP
{{- end }}
{{- end }}
