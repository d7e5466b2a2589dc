{{- if and .Values.policies.install .Values.drivers.association.enabled }}
{{- $this := dict "root" . "component" "policies" }}
{{- $name := include "ipledger.policyName" (dict "root" . "policy" "pins") }}
{{- $driver := printf "system:serviceaccount:%s:%s" .Release.Namespace (include "ipledger.name" (dict "root" . "component" "association")) }}
{{- $keys := list "metallb.io/loadBalancerIPs" "metallb.universe.tf/loadBalancerIPs" "lbipam.cilium.io/ips" "io.cilium/lb-ipam-ips" "kube-vip.io/loadbalancerIPs" "purelb.io/addresses" "eip.openelb.kubesphere.io/v1alpha1" }}
# Whoever may write a Service could give it an address that somebody else holds. So only the association driver pins
# addresses, and administrators of addresses.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name | quote }}
  labels:
    {{- include "ipledger.labels" $this | nindent 4 }}
spec:
  # Services matter more than this.
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [services]
  matchConditions:
    - name: is-not-the-driver
      expression: request.userInfo.username != {{ $driver | squote }}
  variables:
    - name: pins
      expression: >-
        object.metadata.?annotations.orValue({}).filter(key, (key in {{ $keys | toJson | replace "\"" "'" }} ||
        {{- if and .Values.drivers.provider.enabled (eq .Values.provider.kind "aws") }}
        (key == 'service.beta.kubernetes.io/aws-load-balancer-eip-allocations' && object.metadata.annotations[key] != 'waiting-for-ipledger') ||
        {{- end }}
        (key in ['metallb.io/address-pool', 'metallb.universe.tf/address-pool'] && object.metadata.annotations[key] == 'ipledger')) &&
        (oldObject == null || oldObject.metadata.?annotations[?key].orValue('') != object.metadata.annotations[key]))
    - name: asksForIP
      expression: >-
        object.spec.?loadBalancerIP.orValue('') != '' &&
        (oldObject == null || oldObject.spec.?loadBalancerIP.orValue('') != object.spec.loadBalancerIP)
  validations:
    - expression: >-
        (variables.pins.size() == 0 && !variables.asksForIP) ||
        authorizer.group('local.sdn.cozystack.io').resource('ipaddresses').check('administer').allowed()
      messageExpression: >-
        (variables.asksForIP ? 'spec.loadBalancerIP' : 'the annotation ' + variables.pins[0]) +
        ' takes an address past the ledger; write an IPAddressClaim, and its name into the annotation local.sdn.cozystack.io/ip-address-claim'
      reason: Forbidden
    - expression: >-
        object.spec.?type.orValue('') != 'LoadBalancer' ||
        object.metadata.?annotations.orValue({}).map(key, size(key) + size(bytes(object.metadata.annotations[key]))).sum() < 250 * 1024
      message: the annotations leave no room for the one that gives the Service its address; keep them below 250 KiB
      reason: Forbidden
    - expression: >-
        object.spec.?externalIPs.orValue([]).all(a, oldObject != null && a in oldObject.spec.?externalIPs.orValue([])) ||
        authorizer.group('local.sdn.cozystack.io').resource('ipaddresses').check('administer').allowed()
      message: spec.externalIPs takes an address past the ledger; write an IPAddressClaim, and a Service of type LoadBalancer
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name | quote }}
  labels:
    {{- include "ipledger.labels" $this | nindent 4 }}
spec:
  policyName: {{ $name | quote }}
  validationActions: {{ toJson .Values.loadBalancer.pinActions }}
{{- end }}
