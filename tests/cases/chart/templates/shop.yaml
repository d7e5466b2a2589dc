apiVersion: local.sdn.cozystack.io/v1alpha1
kind: IPAddressClaim
metadata:
  name: {{ .Release.Name }}
  labels:
    app.kubernetes.io/managed-by: {{ .Release.Service }}
spec:
  className: theirs
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  annotations:
    local.sdn.cozystack.io/ip-address-claim: {{ .Release.Name }}
spec:
  type: LoadBalancer
  ports:
    - port: 443
