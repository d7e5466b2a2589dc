{{- $api := "admissionregistration.k8s.io/v1" }}
{{- if and .Values.policies.install .Values.drivers.association.enabled (has .Values.loadBalancer.pin (list "metallb" "aws")) (.Capabilities.APIVersions.Has (print $api "/MutatingAdmissionPolicy")) }}
{{- $this := dict "root" . "component" "policies" }}
{{- $pinned := "'association.drivers.local.sdn.cozystack.io/pinned'" }}
{{- $driver := printf "system:serviceaccount:%s:%s" .Release.Namespace (include "ipledger.name" (dict "root" . "component" "association")) }}
{{- $name := include "ipledger.policyName" (dict "root" . "policy" "waiting") }}
{{- $key := "metallb.io/address-pool" }}
{{- $value := "none-after-ipledger" }}
{{- $own := "['metallb.io/loadBalancerIPs', 'metallb.io/address-pool', 'metallb.universe.tf/address-pool']" }}
{{- /* A load balancer of AWS would be created without its address, and cannot get it later. */}}
{{- if eq .Values.loadBalancer.pin "aws" }}
{{- $key = "service.beta.kubernetes.io/aws-load-balancer-eip-allocations" }}
{{- $value = "waiting-for-ipledger" }}
{{- $own = printf "['%s']" $key }}
{{- end }}
# MetalLB may have pools for every Service, and would be quicker than the association driver. So a Service that asks for a
# claim begins as one that the driver keeps MetalLB from. An API server that does not know this kind of policy has it later,
# from the driver.
apiVersion: {{ $api }}
kind: MutatingAdmissionPolicy
metadata:
  name: {{ $name | quote }}
  labels:
    {{- include "ipledger.labels" $this | nindent 4 }}
spec:
  # Services matter more than this.
  failurePolicy: Ignore
  reinvocationPolicy: Never
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [services]
  matchConditions:
    - name: is-not-the-driver
      expression: request.userInfo.username != {{ $driver | squote }}
    - name: waits-for-a-claim
      expression: >-
        object.spec.?type.orValue('') == 'LoadBalancer' && object.spec.?loadBalancerIP.orValue('') == '' &&
        object.metadata.?annotations[?'local.sdn.cozystack.io/ip-address-claim'].orValue('') != '' &&
        (oldObject == null || oldObject.status.?loadBalancer.?ingress.orValue([]).size() == 0)
    # A copy of a Service has what the driver wrote to that: it begins anew.
    - name: names-no-address-itself
      expression: >-
        {{ $pinned }} in object.metadata.annotations
        ? oldObject == null && object.metadata.annotations[{{ $pinned }}].split('=')[0] in object.metadata.annotations
        : {{ $own }}.all(key,
        !(key in object.metadata.annotations))
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          ({{ $pinned }} in object.metadata.annotations
            ? [JSONPatch{op: 'remove', path: '/metadata/annotations/' +
                jsonpatch.escapeKey(object.metadata.annotations[{{ $pinned }}].split('=')[0])}]
            : []) + [
            JSONPatch{op: 'add', path: '/metadata/annotations/' + jsonpatch.escapeKey('{{ $key }}'),
              value: '{{ $value }}'},
            JSONPatch{op: 'add', path: '/metadata/annotations/' + jsonpatch.escapeKey({{ $pinned }}),
              value: '{{ $key }}={{ $value }}'}
          ]
---
apiVersion: {{ $api }}
kind: MutatingAdmissionPolicyBinding
metadata:
  name: {{ $name | quote }}
  labels:
    {{- include "ipledger.labels" $this | nindent 4 }}
spec:
  policyName: {{ $name | quote }}
{{- end }}
