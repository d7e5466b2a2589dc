{{- if and .Values.policies.install .Values.agent.enabled }}
{{- $this := dict "root" . "component" "policies" }}
{{- $name := include "ipledger.policyName" (dict "root" . "policy" "agents") }}
{{- $account := printf "system:serviceaccount:%s:%s" .Release.Namespace (include "ipledger.name" (dict "root" . "component" "agent")) }}
# All agents have one account. The token of each says on which node its pod runs: it writes the record and the blocks of
# that node. In the records of others it borrows addresses for its own, and gives them back.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name | quote }}
  labels:
    {{- include "ipledger.labels" $this | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [ipam.local.sdn.cozystack.io]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE, DELETE]
        resources: [ipblocks, ipholders]
  matchConditions:
    - name: is-an-agent
      expression: request.userInfo.username == {{ $account | squote }}
  variables:
    - name: node
      expression: >-
        request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([]).join(',')
    - name: written
      expression: >-
        oldObject == null ? object : oldObject
    - name: owner
      expression: >-
        request.resource.resource == 'ipblocks' ? variables.written.spec.holder : variables.written.metadata.name
    - name: borrows
      expression: >-
        request.resource.resource == 'ipholders' && request.operation == 'UPDATE' &&
        object.spec.?blocks == oldObject.spec.?blocks &&
        object.spec.?allocations == oldObject.spec.?allocations &&
        object.spec.?cooling == oldObject.spec.?cooling &&
        object.spec.?leaving == oldObject.spec.?leaving &&
        object.spec.?lent.orValue([]).filter(l, l.to != variables.node) ==
        oldObject.spec.?lent.orValue([]).filter(l, l.to != variables.node) &&
        object.spec.sequence - oldObject.spec.sequence in [0, 1] &&
        object.spec.?lent.orValue([]).all(l, l.to != variables.node || (isIP(l.ip) &&
        oldObject.spec.?blocks.orValue([]).exists(b, b.cidr == l.ip || (isCIDR(b.cidr) && cidr(b.cidr).containsIP(ip(l.ip)))))) &&
        object.metadata.?finalizers == oldObject.metadata.?finalizers &&
        object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences
  validations:
    - expression: variables.node != '' && (variables.owner == variables.node || variables.borrows)
      messageExpression: >-
        'the agent of node "' + variables.node + '" writes what is its own, and may only borrow from ' + variables.owner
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
  validationActions: {{ toJson .Values.policies.validationActions }}
{{- $name = include "ipledger.policyName" (dict "root" . "policy" "blocks") }}
---
# The addresses of a block or record that is deleted by hand are given out a second time. ipledger names the uid of what it
# deletes, and `kubectl delete` does not.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name | quote }}
  labels:
    {{- include "ipledger.labels" $this | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [ipam.local.sdn.cozystack.io]
        apiVersions: ["*"]
        operations: [DELETE]
        resources: [ipblocks, ipholders]
  matchConditions:
    - name: is-no-agent
      expression: request.userInfo.username != {{ $account | squote }}
  validations:
    - expression: request.options.?preconditions.?uid.hasValue()
      message: it goes by itself; delete its node, or the pool, and release what workloads have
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
  validationActions: {{ toJson .Values.policies.validationActions }}
{{- end }}
