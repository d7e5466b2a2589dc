# The image of every component. A digest wins over the tag.
image:
  repository: ipledger
  tag: "" # the chart's appVersion if empty
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# What the names of all objects begin with: the name of the release if empty.
fullnameOverride: ""
# The label app.kubernetes.io/name: the name of the chart if empty. It cannot be changed in an upgrade.
nameOverride: ""
# Labels of every object, pods and definitions included.
commonLabels: {}

# Whether the custom resource definitions are part of the release, so that an upgrade of the chart
# upgrades them. They are kept when the release is uninstalled: with them would go all objects.
crds:
  install: true

# Who may write what (see docs/kubernetes.md). Warn and Audit are for trying them out.
policies:
  install: true
  validationActions: [Deny]

# Cluster roles that are added to the built-in view, edit and admin.
roles:
  aggregate: true
  # Every authenticated user may read the classes and pools, to choose one.
  classesReadableByAll: true

# Logs, as a filter: error, warn, info, debug, or per module.
log: info

# Where every component serves health and metrics, in its pod. 0.0.0.0 if the nodes have no IPv6.
listen:
  address: "::"
  port: 8080

core:
  enabled: true
  # One works, the others wait. With one replica no lease is asked for.
  replicas: 2
  leaderElection:
    leaseDuration: 15s
  # More flags (`ipledger controller --help`). Of a flag that is given twice the last one counts.
  args: []
  resources:
    requests:
      cpu: 100m
      memory: 128Mi
    limits:
      memory: 1Gi
  serviceAccount:
    annotations: {}
  podAnnotations: {}
  podLabels: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  # On several nodes where there are several. The labelSelector is that of the component unless one is given.
  topologySpreadConstraints:
    - topologyKey: kubernetes.io/hostname
      maxSkew: 1
      whenUnsatisfiable: ScheduleAnyway
      matchLabelKeys: [pod-template-hash]
  # system-cluster-critical, for one: then pods of less weight go first where a node is short. Some
  # clusters refuse that class outside kube-system.
  priorityClassName: ""

drivers:
  range:
    enabled: true
    replicas: 2
    leaderElection:
      leaseDuration: 15s
    args: []
    resources:
      requests:
        cpu: 100m
        memory: 128Mi
      limits:
        memory: 1Gi
    serviceAccount:
      annotations: {}
    podAnnotations: {}
    podLabels: {}
    nodeSelector: {}
    tolerations: []
    affinity: {}
    topologySpreadConstraints:
      - topologyKey: kubernetes.io/hostname
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        matchLabelKeys: [pod-template-hash]
    priorityClassName: ""
  # Gives the addresses of claims to Services (see docs/services.md).
  association:
    enabled: false
    replicas: 2
    leaderElection:
      leaseDuration: 15s
    args: []
    resources:
      requests:
        cpu: 100m
        memory: 128Mi
      limits:
        memory: 1Gi
    serviceAccount:
      annotations: {}
    podAnnotations: {}
    podLabels: {}
    nodeSelector: {}
    tolerations: []
    affinity: {}
    topologySpreadConstraints:
      - topologyKey: kubernetes.io/hostname
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        matchLabelKeys: [pod-template-hash]
    priorityClassName: ""
  # Hands out the addresses of AWS, Nautobot or NetBox (see docs/providers.md).
  provider:
    enabled: false
    replicas: 2
    leaderElection:
      leaseDuration: 15s
    args: []
    resources:
      requests:
        cpu: 100m
        memory: 128Mi
      limits:
        memory: 1Gi
    serviceAccount:
      annotations: {}
    podAnnotations: {}
    podLabels: {}
    nodeSelector: {}
    tolerations: []
    affinity: {}
    topologySpreadConstraints:
      - topologyKey: kubernetes.io/hostname
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        matchLabelKeys: [pod-template-hash]
    priorityClassName: ""

# Who reserves addresses, for the provider driver.
provider:
  # aws, nautobot or netbox.
  kind: aws
  # Tags what this cluster reserves. Required, different for each cluster at one provider, and never changed.
  clusterId: ""
  # Of AWS.
  region: ""
  # Of Nautobot or NetBox. For AWS, an endpoint instead of the usual one.
  url: ""
  # A Secret with the key `token` for Nautobot or NetBox. For AWS without an IAM role, one with AWS_ACCESS_KEY_ID and
  # AWS_SECRET_ACCESS_KEY.
  secret: ""
  # A ConfigMap whose key `ca.crt` is trusted instead of the public certificate authorities.
  caConfigMap: ""
  # What one address costs an hour, for the metric of what idle ones cost.
  hourlyPrice: ""

# What announces the addresses of Services, for the association driver.
loadBalancer:
  # metallb, cilium, kube-vip, purelb, openelb, aws or none. A class chooses another one with its parameter `pin`.
  pin: metallb
  metallbNamespace: metallb-system
  # L2 or BGP has MetalLB announce the addresses of the ledger; nothing if you have an advertisement for the pool `ipledger`.
  advertise: ""
  # What becomes of Services that take an address past the ledger. Deny refuses them.
  pinActions: [Warn, Audit]

# Assigns addresses of blocks on each node (see docs/blocks.md). It uses the network of the node, which the pod security
# levels `baseline` and `restricted` refuse.
agent:
  enabled: false
  # On the loopback address of each node.
  port: 7440
  resources:
    requests:
      cpu: 20m
      memory: 64Mi
    limits:
      memory: 512Mi
  nodeSelector: {}
  # Workloads need addresses on every node that takes any.
  tolerations:
    - operator: Exists
  priorityClassName: ""

# Releases addresses of blocks whose workload or node is gone. It is there if the agents are.
collector:
  enabled: true
  replicas: 2
  leaderElection:
    leaseDuration: 15s
  args: []
  resources:
    requests:
      cpu: 100m
      memory: 128Mi
    limits:
      memory: 1Gi
  serviceAccount:
    annotations: {}
  podAnnotations: {}
  podLabels: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  topologySpreadConstraints:
    - topologyKey: kubernetes.io/hostname
      maxSkew: 1
      whenUnsatisfiable: ScheduleAnyway
      matchLabelKeys: [pod-template-hash]
  priorityClassName: ""

podDisruptionBudget:
  enabled: true # for components with more than one replica

networkPolicy:
  enabled: false
  # Who may read metrics and health, as the `from` of an ingress rule; empty means everybody.
  from: []
  # The API server, as the `to` of an egress rule; empty means everywhere.
  apiServer: []
  # Its ports, also behind the address of its Service.
  apiServerPorts: [443, 6443]

# For the Prometheus operator. The services of the components are there without it.
metrics:
  serviceMonitor:
    enabled: false
    interval: 30s
    labels: {}
  prometheusRule:
    enabled: false
    labels: {}
