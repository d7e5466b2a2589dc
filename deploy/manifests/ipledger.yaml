---
apiVersion: v1
kind: Namespace
metadata:
  name: ipledger-system
  labels:
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted
---
# Source: ipledger/templates/core.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: ipledger-core
  namespace: ipledger-system
  labels:
    app.kubernetes.io/component: core
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: "ipledger"
      app.kubernetes.io/instance: "ipledger"
      app.kubernetes.io/component: core
---
# Source: ipledger/templates/driver-range.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: ipledger-range
  namespace: ipledger-system
  labels:
    app.kubernetes.io/component: range
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: "ipledger"
      app.kubernetes.io/instance: "ipledger"
      app.kubernetes.io/component: range
---
# Source: ipledger/templates/core.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: ipledger-core
  namespace: ipledger-system
  labels:
    app.kubernetes.io/component: core
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
automountServiceAccountToken: false
---
# Source: ipledger/templates/driver-range.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: ipledger-range
  namespace: ipledger-system
  labels:
    app.kubernetes.io/component: range
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
automountServiceAccountToken: false
---
# Source: ipledger/templates/crds.yaml
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/component: crds
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
  name: ipaddressclasses.local.sdn.cozystack.io
spec:
  group: local.sdn.cozystack.io
  names:
    categories:
    - ipledger
    kind: IPAddressClass
    listKind: IPAddressClassList
    plural: ipaddressclasses
    shortNames:
    - ipaddrclass
    singular: ipaddressclass
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.provisioner
      name: Provisioner
      type: string
    - jsonPath: .spec.reclaimPolicy
      name: Policy
      type: string
    - jsonPath: .metadata.annotations.ipaddressclass\.local\.sdn\.cozystack\.io/is-default-class
      name: Default
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: 'IPAddressClass says where addresses come from: which driver
          provides them, with which parameters, and what becomes of them when their
          claim goes.'
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            description: What the admin asks for.
            properties:
              parameters:
                description: Parameters of the driver, in its own form; see the documentation
                  of the driver.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              provisioner:
                description: The driver that provides addresses of this class, for
                  example range.drivers.local.sdn.cozystack.io. It cannot be changed.
                maxLength: 253
                pattern: ^.
                type: string
                x-kubernetes-validations:
                - message: cannot be changed; delete the object and create it anew
                  rule: self == oldSelf
              reclaimPolicy:
                default: Retain
                description: 'What becomes of an address when its claim goes: Retain
                  keeps the object, Released, until an admin decides; Delete deletes
                  it. It is copied to each address when that is provided, and takes
                  effect there.'
                enum:
                - Retain
                - Delete
                type: string
            required:
            - provisioner
            type: object
          status:
            description: What the driver reports about the class.
            properties:
              capacity:
                description: How many addresses there are, one entry for each family.
                items:
                  properties:
                    cooling:
                      description: Those of used that wait until they may be given
                        out again.
                      maxLength: 64
                      type: string
                    excluded:
                      description: Those that the parameters leave out.
                      maxLength: 64
                      type: string
                    family:
                      description: IPv4 or IPv6.
                      maxLength: 16
                      type: string
                    free:
                      description: Those that the next claim of the class may have.
                      maxLength: 64
                      type: string
                    inUse:
                      description: Those of used that no claim holds, and that something
                        uses all the same.
                      maxLength: 64
                      type: string
                    outOfRange:
                      description: Address objects of this class that lie outside
                        its ranges; they are not in total.
                      maxLength: 64
                      type: string
                    parked:
                      description: Those of used that a claim has beside the one that
                        serves it.
                      maxLength: 64
                      type: string
                    released:
                      description: Those of used whose claim is gone; they are free
                        when an administrator releases them.
                      maxLength: 64
                      type: string
                    total:
                      description: Addresses that the class can hand out, as decimal
                        text.
                      maxLength: 64
                      type: string
                    used:
                      description: Those that have an address object and are not free.
                      maxLength: 64
                      type: string
                  required:
                  - family
                  - total
                  - used
                  - free
                  - cooling
                  - excluded
                  - outOfRange
                  type: object
                maxItems: 8
                type: array
                x-kubernetes-list-type: atomic
              conditions:
                description: What is observed, one condition of each type.
                items:
                  properties:
                    lastTransitionTime:
                      description: When status last changed.
                      format: date-time
                      type: string
                    message:
                      description: 'A sentence for people: why, and what to do.'
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: The metadata.generation that this was computed
                        from.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: 'One word for machines: why.'
                      maxLength: 1024
                      type: string
                    status:
                      description: 'Whether it holds: True, False or Unknown.'
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: What is said, for example Bound.
                      maxLength: 316
                      type: string
                  required:
                  - type
                  - status
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              outOfRange:
                description: The first few address objects that lie outside the ranges
                  of the class, by name.
                items:
                  maxLength: 253
                  type: string
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
            type: object
        required:
        - spec
        type: object
    selectableFields:
    - jsonPath: .spec.provisioner
    served: true
    storage: true
    subresources:
      status: {}
---
# Source: ipledger/templates/crds.yaml
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/component: crds
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
  name: ipaddresses.local.sdn.cozystack.io
spec:
  group: local.sdn.cozystack.io
  names:
    categories:
    - ipledger
    kind: IPAddress
    listKind: IPAddressList
    plural: ipaddresses
    shortNames:
    - ipaddr
    singular: ipaddress
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.address
      name: Address
      type: string
    - jsonPath: .status.phase
      name: Phase
      type: string
    - jsonPath: .spec.className
      name: Class
      type: string
    - description: The namespace of the claim that holds it.
      jsonPath: .spec.claimRef.namespace
      name: Claim NS
      type: string
    - description: The claim that holds it.
      jsonPath: .spec.claimRef.name
      name: Claim
      type: string
    - jsonPath: .spec.reclaimPolicy
      name: Policy
      priority: 1
      type: string
    - jsonPath: .status.associatedTo.name
      name: Workload
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Bound")].reason
      name: Reason
      priority: 1
      type: string
    - jsonPath: .spec.inUseBy
      name: In use by
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: 'IPAddress is one concrete IP address: the reservation, and the
          only record of which claim holds it. Its name is made from the address (ip-192-0-2-7),
          so that one address has one object.'
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            description: The address, and who holds it.
            properties:
              address:
                description: The IP address in its canonical form, for example 192.0.2.7
                  or 2001:db8::7. It cannot be changed.
                maxLength: 45
                type: string
                x-kubernetes-validations:
                - message: cannot be changed; delete the object and create it anew
                  rule: self == oldSelf
                - message: must be an IP address in its canonical form, for example
                    192.0.2.7 or 2001:db8::7
                  rule: isIP(self) && ip.isCanonical(self)
                - message: 'must be the address of one host: unspecified, loopback,
                    multicast and broadcast addresses cannot be claimed'
                  rule: '!isIP(self) || ((ip(self).isGlobalUnicast() || ip(self).isLinkLocalUnicast())
                    && !self.startsWith(''0.''))'
              claimRef:
                description: 'The claim that holds the address: the only authoritative
                  record of a binding. Without it the address is free, unless inUseBy
                  is set.'
                properties:
                  name:
                    description: The name of the claim.
                    maxLength: 253
                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                    type: string
                  namespace:
                    description: The namespace of the claim.
                    maxLength: 63
                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                    type: string
                  uid:
                    description: The uid of the claim. Empty in an address that is
                      meant for a claim of this name and not bound yet.
                    maxLength: 128
                    type: string
                required:
                - namespace
                - name
                type: object
              className:
                description: The IPAddressClass that the address belongs to.
                maxLength: 253
                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                type: string
              inUseBy:
                description: Who uses the address outside the ledger, for example
                  a printer. It is offered to no claim as long as this is set. Not
                  together with claimRef.
                maxLength: 256
                type: string
              reclaimPolicy:
                default: Retain
                description: 'What becomes of this object when its claim goes: Retain
                  keeps it, Released, until an admin clears claimRef; Delete deletes
                  it.'
                enum:
                - Retain
                - Delete
                type: string
              source:
                description: 'Where the reservation comes from: exactly one member
                  is set. It cannot be changed.'
                properties:
                  fromClass:
                    description: The address was taken from the range of the class;
                      the driver keeps the record of it.
                    type: object
                  providerRef:
                    description: The address is reserved at an external provider.
                    properties:
                      id:
                        description: The provider's own name of the reservation.
                        maxLength: 1024
                        pattern: ^.
                        type: string
                    required:
                    - id
                    type: object
                type: object
                x-kubernetes-validations:
                - message: must have exactly one of fromClass and providerRef
                  rule: has(self.fromClass) != has(self.providerRef)
            required:
            - address
            - className
            type: object
            x-kubernetes-validations:
            - fieldPath: .source
              message: cannot be changed; delete the object and create it anew
              rule: '!has(oldSelf.source) || (has(self.source) && self.source == oldSelf.source)'
            - fieldPath: .inUseBy
              message: keeps the address from every claim and cannot be used with
                claimRef; leave one of them out
              rule: '!has(self.inUseBy) || self.inUseBy == '''' || !has(self.claimRef)'
          status:
            description: What is observed of the address.
            properties:
              associatedTo:
                description: The workload that the address is announced for; absent
                  while it is only reserved.
                properties:
                  kind:
                    description: The kind of the workload, for example Service.
                    maxLength: 63
                    type: string
                  name:
                    description: The name of the workload.
                    maxLength: 253
                    type: string
                  namespace:
                    description: The namespace of the workload.
                    maxLength: 63
                    type: string
                  uid:
                    description: The uid of the workload, if it is known.
                    maxLength: 128
                    type: string
                required:
                - kind
                - namespace
                - name
                type: object
              conditions:
                description: What is observed, one condition of each type.
                items:
                  properties:
                    lastTransitionTime:
                      description: When status last changed.
                      format: date-time
                      type: string
                    message:
                      description: 'A sentence for people: why, and what to do.'
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: The metadata.generation that this was computed
                        from.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: 'One word for machines: why.'
                      maxLength: 1024
                      type: string
                    status:
                      description: 'Whether it holds: True, False or Unknown.'
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: What is said, for example Bound.
                      maxLength: 316
                      type: string
                  required:
                  - type
                  - status
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              phase:
                description: 'Where the address stands: Pending is not fit to be bound
                  (yet), Available can be bound, Bound is held by a claim, Released
                  was held by a claim that is gone. Conflict and Lost are set by drivers:
                  it is in use elsewhere, or its reservation is gone.'
                enum:
                - Pending
                - Available
                - Bound
                - Released
                - Conflict
                - Lost
                type: string
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: 'the name of an address object comes from its address: ip- and
            the address with - for . and :'
          messageExpression: '''metadata.name must be '' + (''ip-'' + self.spec.address.replace(''.'',
            ''-'').replace('':'', ''-'') + (self.spec.address.endsWith('':'') ? ''0''
            : '''')) + '': the name of an address object comes from its address, so
            that one address has one object only'''
          optionalOldSelf: true
          rule: 'oldSelf.hasValue() || self.metadata.name == (''ip-'' + self.spec.address.replace(''.'',
            ''-'').replace('':'', ''-'') + (self.spec.address.endsWith('':'') ? ''0''
            : ''''))'
    selectableFields:
    - jsonPath: .spec.address
    - jsonPath: .spec.className
    - jsonPath: .spec.claimRef.namespace
    - jsonPath: .spec.claimRef.name
    - jsonPath: .spec.claimRef.uid
    - jsonPath: .status.phase
    served: true
    storage: true
    subresources:
      status: {}
---
# Source: ipledger/templates/crds.yaml
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/component: crds
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
  name: ipaddressclaims.local.sdn.cozystack.io
spec:
  group: local.sdn.cozystack.io
  names:
    categories:
    - ipledger
    kind: IPAddressClaim
    listKind: IPAddressClaimList
    plural: ipaddressclaims
    shortNames:
    - ipaddrclaim
    singular: ipaddressclaim
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.phase
      name: Phase
      type: string
    - jsonPath: .spec.family
      name: Family
      type: string
    - description: The class that the claim was resolved to.
      jsonPath: .status.className
      name: Class
      type: string
    - description: The addresses that it holds.
      jsonPath: .status.addressText
      name: Addresses
      type: string
    - jsonPath: .spec.addressName
      name: Wants
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Bound")].reason
      name: Reason
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: IPAddressClaim asks for one address, or for one of each family.
          What it holds stands in its status.
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            default: {}
            description: What is asked for. It cannot be changed once the claim is
              Bound or Lost.
            properties:
              addressName:
                description: The name of one specific IPAddress to bind, for example
                  ip-192-0-2-7. Not together with family Dual.
                maxLength: 253
                pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$
                type: string
              className:
                description: The IPAddressClass to take from. Empty means the default
                  class of the cluster.
                maxLength: 253
                pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$
                type: string
              family:
                default: IPv4
                description: IPv4, IPv6, or Dual for one address of each.
                enum:
                - IPv4
                - IPv6
                - Dual
                type: string
            type: object
            x-kubernetes-validations:
            - fieldPath: .addressName
              message: names one address and cannot be used with family Dual; leave
                it out, or ask for IPv4 or IPv6
              rule: '!has(self.addressName) || self.addressName == '''' || !has(self.family)
                || self.family != ''Dual'''
          status:
            description: What the claim holds.
            properties:
              addressText:
                description: The same addresses as one text, for tables.
                maxLength: 1024
                type: string
              addresses:
                description: The addresses that the claim holds, sorted by name.
                items:
                  properties:
                    address:
                      description: The IP address.
                      maxLength: 45
                      type: string
                    name:
                      description: The name of the IPAddress.
                      maxLength: 253
                      type: string
                  required:
                  - name
                  - address
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
              className:
                description: The class that the claim was resolved to.
                maxLength: 253
                type: string
              conditions:
                description: What is observed, one condition of each type.
                items:
                  properties:
                    lastTransitionTime:
                      description: When status last changed.
                      format: date-time
                      type: string
                    message:
                      description: 'A sentence for people: why, and what to do.'
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: The metadata.generation that this was computed
                        from.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: 'One word for machines: why.'
                      maxLength: 1024
                      type: string
                    status:
                      description: 'Whether it holds: True, False or Unknown.'
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: What is said, for example Bound.
                      maxLength: 316
                      type: string
                  required:
                  - type
                  - status
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              lostAddresses:
                description: Addresses that the claim held and lost.
                items:
                  properties:
                    address:
                      description: The IP address.
                      maxLength: 45
                      type: string
                    name:
                      description: The name of the IPAddress.
                      maxLength: 253
                      type: string
                  required:
                  - name
                  - address
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              phase:
                description: 'Where the claim stands: Pending waits for something
                  (see the condition Bound), Bound holds all that it asks for, Lost
                  held an address that is gone.'
                enum:
                - Pending
                - Bound
                - Lost
                type: string
            type: object
            x-kubernetes-map-type: atomic
        type: object
        x-kubernetes-validations:
        - fieldPath: .spec.className
          message: className cannot be changed while the claim is Bound or Lost; delete
            the claim and create it anew
          rule: '!has(oldSelf.status) || !has(oldSelf.status.phase) || !(oldSelf.status.phase
            in [''Bound'', ''Lost'']) || (has(self.spec.className) && has(oldSelf.spec.className)
            && self.spec.className == oldSelf.spec.className) || ((!has(self.spec.className)
            || self.spec.className == '''') && (!has(oldSelf.spec.className) || oldSelf.spec.className
            == ''''))'
        - fieldPath: .spec.family
          message: family cannot be changed while the claim is Bound or Lost; delete
            the claim and create it anew
          rule: '!has(oldSelf.status) || !has(oldSelf.status.phase) || !(oldSelf.status.phase
            in [''Bound'', ''Lost'']) || (has(self.spec.family) && has(oldSelf.spec.family)
            && self.spec.family == oldSelf.spec.family) || ((!has(self.spec.family)
            || self.spec.family == '''') && (!has(oldSelf.spec.family) || oldSelf.spec.family
            == ''''))'
        - fieldPath: .spec.addressName
          message: addressName cannot be changed while the claim is Bound or Lost;
            delete the claim and create it anew
          rule: '!has(oldSelf.status) || !has(oldSelf.status.phase) || !(oldSelf.status.phase
            in [''Bound'', ''Lost'']) || (has(self.spec.addressName) && has(oldSelf.spec.addressName)
            && self.spec.addressName == oldSelf.spec.addressName) || ((!has(self.spec.addressName)
            || self.spec.addressName == '''') && (!has(oldSelf.spec.addressName) ||
            oldSelf.spec.addressName == ''''))'
    selectableFields:
    - jsonPath: .spec.className
    - jsonPath: .spec.family
    - jsonPath: .spec.addressName
    - jsonPath: .status.className
    - jsonPath: .status.phase
    served: true
    storage: true
    subresources:
      status: {}
---
# Source: ipledger/templates/crds.yaml
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/component: crds
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
  name: ipamconfigs.ipam.local.sdn.cozystack.io
spec:
  group: ipam.local.sdn.cozystack.io
  names:
    categories:
    - ipledger
    kind: IPAMConfig
    listKind: IPAMConfigList
    plural: ipamconfigs
    shortNames:
    - ipamconfig
    singular: ipamconfig
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: IPAMConfig says how blocks of addresses are shared out among
          nodes. Only the one named default counts.
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            default: {}
            description: What the admin asks for.
            properties:
              cooldownSeconds:
                default: 0
                description: For how long a released address is given to nobody else,
                  in seconds.
                format: int64
                minimum: 0
                type: integer
              emptyBlockGraceSeconds:
                description: 'For how long a block without a held address stays with
                  its node, in seconds; as long as a leak without it. 0: for ever.'
                format: int64
                minimum: 0
                type: integer
              leakGraceSeconds:
                default: 900
                description: 'For how long an address whose workload is gone is left
                  alone before it is released, in seconds. 0: addresses are released
                  only when their node is deleted.'
                format: int64
                minimum: 0
                type: integer
              maxBlocksPerHost:
                default: 20
                description: How many blocks of each family a node may have.
                format: int64
                minimum: 0
                type: integer
              strictAffinity:
                default: false
                description: Whether a node may only use its own blocks. Otherwise
                  it borrows an address of another node's block when no block is left
                  for it.
                type: boolean
            type: object
          status:
            description: What is observed.
            type: object
            x-kubernetes-preserve-unknown-fields: true
        type: object
        x-kubernetes-validations:
        - message: there is one configuration for all blocks, named default
          optionalOldSelf: true
          rule: oldSelf.hasValue() || self.metadata.name == 'default'
    selectableFields: []
    served: true
    storage: true
    subresources:
      status: {}
---
# Source: ipledger/templates/crds.yaml
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/component: crds
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
  name: ippools.ipam.local.sdn.cozystack.io
spec:
  group: ipam.local.sdn.cozystack.io
  names:
    categories:
    - ipledger
    kind: IPPool
    listKind: IPPoolList
    plural: ippools
    shortNames:
    - ippool
    singular: ippool
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.cidr
      name: CIDR
      type: string
    - jsonPath: .spec.mode
      name: Mode
      type: string
    - jsonPath: .status.blocks
      name: Blocks
      type: string
    - jsonPath: .status.conditions[?(@.type=="Allocatable")].status
      name: Allocatable
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: IPPool is a range from which nodes take whole blocks of addresses,
          so that assigning one needs nobody else.
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            description: What the admin asks for.
            properties:
              blockSize:
                description: The prefix length of a block, for example 26 for 64 addresses.
                  Without it, 26 for IPv4 and 122 for IPv6. It cannot be changed.
                format: int64
                minimum: 0
                type: integer
              cidr:
                description: The range, for example 10.0.0.0/16. It cannot be changed.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - message: cannot be changed; delete the object and create it anew
                  rule: self == oldSelf
                - message: must be one prefix such as 10.0.0.0/16
                  rule: isCIDR(self) && cidr(self) == cidr(self).masked()
                - message: 'must have addresses of hosts: unspecified, loopback and
                    multicast addresses cannot be assigned'
                  rule: '!isCIDR(self) || ((cidr(self).ip().isGlobalUnicast() || cidr(self).ip().isLinkLocalUnicast())
                    && !self.startsWith(''0.''))'
              disabled:
                description: Whether nothing more is assigned from it. What is assigned
                  stays.
                type: boolean
              gateway:
                description: The router of the network, which workloads are told.
                  It is never assigned.
                maxLength: 64
                type: string
              mode:
                default: Automatic
                description: Automatic serves whoever names no pool; Manual serves
                  only those who name this one.
                enum:
                - Automatic
                - Manual
                type: string
              nodeSelector:
                description: Only nodes with such labels take blocks, for example
                  zone=a. Without it, all do.
                maxLength: 1024
                pattern: ^(\s*|\s*(!\s*[-\w./]+|[-\w./]+(\s*(=|==|!=)\s*[-\w.]*|\s+(in|notin)\s*\([-\w.,\s]+\))?)\s*(,\s*(!\s*[-\w./]+|[-\w./]+(\s*(=|==|!=)\s*[-\w.]*|\s+(in|notin)\s*\([-\w.,\s]+\))?)\s*)*)$
                type: string
              priority:
                description: Of several pools, the one with the higher number is used
                  first.
                format: int64
                minimum: 0
                type: integer
              workloadSelector:
                description: Only workloads with such attributes are served, for example
                  namespace=db or type!=tunnel. Without it, all are.
                maxLength: 1024
                pattern: ^(\s*|\s*(!\s*[-\w./]+|[-\w./]+(\s*(=|==|!=)\s*[-\w.]*|\s+(in|notin)\s*\([-\w.,\s]+\))?)\s*(,\s*(!\s*[-\w./]+|[-\w./]+(\s*(=|==|!=)\s*[-\w.]*|\s+(in|notin)\s*\([-\w.,\s]+\))?)\s*)*)$
                type: string
            required:
            - cidr
            type: object
            x-kubernetes-validations:
            - fieldPath: .blockSize
              message: cannot be changed; make another pool, with other addresses
              rule: has(self.blockSize) == has(oldSelf.blockSize) && (!has(self.blockSize)
                || self.blockSize == oldSelf.blockSize)
            - fieldPath: .blockSize
              message: a block is a part of its pool and has at most 4096 addresses;
                without blockSize it has 64
              rule: '!isCIDR(self.cidr) || [cidr(self.cidr).ip().family() == 4 ? 32
                : 128].all(bits, [has(self.blockSize) ? self.blockSize : bits - 6].all(size,
                size >= cidr(self.cidr).prefixLength() && size >= bits - 12 && size
                <= bits))'
            - fieldPath: .gateway
              message: must be an address of the pool
              rule: '!has(self.gateway) || self.gateway == '''' || !isCIDR(self.cidr)
                || (isIP(self.gateway) && cidr(self.cidr).containsIP(self.gateway))'
          status:
            description: What is observed of a pool.
            properties:
              blocks:
                description: How many blocks nodes have taken.
                format: int64
                minimum: 0
                type: integer
              capacity:
                description: How many addresses the range has, as decimal text.
                maxLength: 64
                type: string
              conditions:
                description: What is observed, one condition of each type.
                items:
                  properties:
                    lastTransitionTime:
                      description: When status last changed.
                      format: date-time
                      type: string
                    message:
                      description: 'A sentence for people: why, and what to do.'
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: The metadata.generation that this was computed
                        from.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: 'One word for machines: why.'
                      maxLength: 1024
                      type: string
                    status:
                      description: 'Whether it holds: True, False or Unknown.'
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: What is said, for example Bound.
                      maxLength: 316
                      type: string
                  required:
                  - type
                  - status
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              reserved:
                description: Those of capacity that are never assigned.
                maxLength: 64
                type: string
            required:
            - capacity
            - reserved
            - blocks
            type: object
        required:
        - spec
        type: object
    selectableFields: []
    served: true
    storage: true
    subresources:
      status: {}
---
# Source: ipledger/templates/crds.yaml
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/component: crds
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
  name: ipreservations.ipam.local.sdn.cozystack.io
spec:
  group: ipam.local.sdn.cozystack.io
  names:
    categories:
    - ipledger
    kind: IPReservation
    listKind: IPReservationList
    plural: ipreservations
    shortNames:
    - ipreservation
    singular: ipreservation
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.addresses
      name: Addresses
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: 'IPReservation keeps addresses of pools back: they are not assigned
          any more.'
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            default: {}
            description: What the admin keeps back.
            properties:
              addresses:
                default: []
                description: Addresses, ranges and prefixes, for example 10.0.0.1
                  or 10.0.0.8/29. Whoever holds one of them keeps it.
                items:
                  maxLength: 128
                  type: string
                maxItems: 1024
                type: array
                x-kubernetes-list-type: atomic
                x-kubernetes-validations:
                - message: must be addresses, ranges or prefixes, such as 10.0.0.1,
                    10.0.0.1-10.0.0.9 or 10.0.0.0/29
                  rule: self.all(item, isIP(item) || (isCIDR(item) && cidr(item) ==
                    cidr(item).masked()) || (item.contains('-') && isIP(item.substring(0,
                    item.indexOf('-')).trim()) && isIP(item.substring(item.indexOf('-')
                    + 1).trim())))
            type: object
          status:
            description: What is observed.
            type: object
            x-kubernetes-preserve-unknown-fields: true
        type: object
    selectableFields: []
    served: true
    storage: true
    subresources:
      status: {}
---
# Source: ipledger/templates/crds.yaml
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/component: crds
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
  name: ipblocks.ipam.local.sdn.cozystack.io
spec:
  group: ipam.local.sdn.cozystack.io
  names:
    categories:
    - ipledger
    kind: IPBlock
    listKind: IPBlockList
    plural: ipblocks
    shortNames:
    - ipblock
    singular: ipblock
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.cidr
      name: CIDR
      type: string
    - jsonPath: .spec.pool.name
      name: Pool
      type: string
    - jsonPath: .spec.holder
      name: Holder
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: IPBlock says whose a range of addresses is. Nodes take and give
          back their blocks themselves.
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            description: Written when the block is taken, and never changed.
            properties:
              cidr:
                description: The range, for example `10.0.0.64/26`.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - message: cannot be changed; delete the object and create it anew
                  rule: self == oldSelf
                - message: must be one prefix such as 10.0.0.64/26, or one address
                  rule: isIP(self) || (isCIDR(self) && cidr(self) == cidr(self).masked())
                - message: 'must have addresses of hosts: unspecified, loopback and
                    multicast addresses cannot be assigned'
                  rule: '!isCIDR(self) || ((cidr(self).ip().isGlobalUnicast() || cidr(self).ip().isLinkLocalUnicast())
                    && !self.startsWith(''0.''))'
              holder:
                description: The name of the holder, which is that of its node.
                maxLength: 253
                pattern: ^.
                type: string
                x-kubernetes-validations:
                - message: cannot be changed; delete the object and create it anew
                  rule: self == oldSelf
              pool:
                description: The pool that the block was taken from.
                properties:
                  name:
                    description: Its name.
                    maxLength: 253
                    type: string
                  uid:
                    description: 'Its uid: a later pool of the same name is another
                      one.'
                    maxLength: 128
                    type: string
                required:
                - name
                - uid
                type: object
                x-kubernetes-validations:
                - message: cannot be changed; delete the object and create it anew
                  rule: self == oldSelf
            required:
            - cidr
            - pool
            - holder
            type: object
          status:
            description: What is observed.
            type: object
            x-kubernetes-preserve-unknown-fields: true
        required:
        - spec
        type: object
    selectableFields:
    - jsonPath: .spec.holder
    - jsonPath: .spec.pool.name
    served: true
    storage: true
    subresources:
      status: {}
---
# Source: ipledger/templates/crds.yaml
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/component: crds
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
  name: ipholders.ipam.local.sdn.cozystack.io
spec:
  group: ipam.local.sdn.cozystack.io
  names:
    categories:
    - ipledger
    kind: IPHolder
    listKind: IPHolderList
    plural: ipholders
    shortNames:
    - ipholder
    singular: ipholder
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: IPHolder is the record of one node, which alone says who holds
          what there.
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            default: {}
            description: Written as a whole, with one compare-and-swap for each change.
            properties:
              allocations:
                description: What is held, by handle.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              blocks:
                description: The blocks that addresses are taken from.
                items:
                  properties:
                    cidr:
                      description: Its range, for example 10.0.0.64/26.
                      maxLength: 64
                      type: string
                    lender:
                      description: The holder that has lent the one address that this
                        is.
                      maxLength: 253
                      type: string
                    pool:
                      description: The name of its pool.
                      maxLength: 253
                      type: string
                    uid:
                      description: The uid of its IPBlock, or what the lender calls
                        a lent address.
                      maxLength: 128
                      type: string
                  required:
                  - cidr
                  - uid
                  - pool
                  type: object
                maxItems: 4096
                type: array
                x-kubernetes-list-type: atomic
              cooling:
                description: Released addresses that nobody else may have yet.
                items:
                  properties:
                    handle:
                      description: Whose it was; that one may take it back.
                      maxLength: 1024
                      type: string
                    ip:
                      description: The address.
                      maxLength: 64
                      type: string
                    releasedAt:
                      description: When it was released.
                      format: date-time
                      type: string
                  required:
                  - ip
                  - handle
                  - releasedAt
                  type: object
                maxItems: 65536
                type: array
                x-kubernetes-list-type: atomic
              freed:
                description: Free addresses that were held before, the one that is
                  free longest first.
                items:
                  maxLength: 64
                  type: string
                maxItems: 65536
                type: array
                x-kubernetes-list-type: atomic
              leaving:
                description: 'Blocks that are given up and may still exist: their
                  uid, and what they are. They are never listed again.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
              lent:
                description: Addresses of the blocks that other holders use.
                items:
                  properties:
                    ip:
                      description: The address.
                      maxLength: 64
                      type: string
                    to:
                      description: The name of the holder that uses it.
                      maxLength: 253
                      type: string
                    uid:
                      description: What tells it from an earlier loan.
                      maxLength: 128
                      type: string
                  required:
                  - ip
                  - to
                  - uid
                  type: object
                maxItems: 65536
                type: array
                x-kubernetes-list-type: atomic
              sequence:
                default: 0
                description: Counts what was assigned or lent here; each allocation
                  carries the number that it was given.
                format: int64
                minimum: 0
                type: integer
            type: object
            x-kubernetes-map-type: atomic
          status:
            description: What is observed.
            type: object
            x-kubernetes-preserve-unknown-fields: true
        type: object
    selectableFields: []
    served: true
    storage: true
    subresources:
      status: {}

---
# Source: ipledger/templates/core.yaml
# What the binding core needs, and no more. `bind` is no verb of the API: the policies ask for it
# to know the core.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "ipledger-system:ipledger:core"
  labels:
    app.kubernetes.io/component: core
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
rules:
  - apiGroups: [local.sdn.cozystack.io]
    resources: [ipaddressclasses]
    verbs: [get, list, watch]
  - apiGroups: [local.sdn.cozystack.io]
    resources: [ipaddresses]
    verbs: [get, list, watch, update, delete]
  - apiGroups: [local.sdn.cozystack.io]
    resources: [ipaddressclaims]
    verbs: [get, list, watch, update, bind]
  - apiGroups: [local.sdn.cozystack.io]
    resources: [ipaddresses/status, ipaddressclaims/status]
    verbs: [patch]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch]

---
# Source: ipledger/templates/driver-range.yaml
# What the range driver needs, and no more. The policies know a driver by the right to create
# addresses.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "ipledger-system:ipledger:range"
  labels:
    app.kubernetes.io/component: range
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
rules:
  - apiGroups: [local.sdn.cozystack.io]
    resources: [ipaddressclasses]
    verbs: [get, list, watch]
  # It deletes what it has created beside the address that serves a claim. What a claim holds is kept
  # by the finalizer of the core.
  - apiGroups: [local.sdn.cozystack.io]
    resources: [ipaddresses]
    verbs: [get, list, watch, create, update, delete]
  # Only the annotation that says why a claim cannot be served: the policies hold it to that.
  - apiGroups: [local.sdn.cozystack.io]
    resources: [ipaddressclaims]
    verbs: [get, list, watch, update]
  - apiGroups: [local.sdn.cozystack.io]
    resources: [ipaddressclasses/status, ipaddresses/status]
    verbs: [patch]

---
# Source: ipledger/templates/roles.yaml
# Read and write claims: a part of the built-in roles, so that who may edit a namespace may ask for
# addresses in it. From which classes, the verb `use` says.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "ipledger-system:ipledger:claims-view"
  labels:
    app.kubernetes.io/component: roles
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
    rbac.authorization.k8s.io/aggregate-to-view: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [local.sdn.cozystack.io]
    resources: [ipaddressclaims]
    verbs: [get, list, watch]
---
# Source: ipledger/templates/roles.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "ipledger-system:ipledger:claims-edit"
  labels:
    app.kubernetes.io/component: roles
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [local.sdn.cozystack.io]
    resources: [ipaddressclaims]
    verbs: [create, update, patch, delete, deletecollection]
---
# Source: ipledger/templates/roles.yaml
# For administrators of addresses: classes, static addresses, releasing, pools and blocks. `administer` is no verb of
# the API: the policies ask for it.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "ipledger-system:ipledger:administrator"
  labels:
    app.kubernetes.io/component: roles
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
rules:
  - apiGroups: [local.sdn.cozystack.io]
    resources: [ipaddressclasses]
    verbs: [get, list, watch, create, update, patch, delete, deletecollection, use]
  - apiGroups: [local.sdn.cozystack.io]
    resources: [ipaddresses]
    verbs: [get, list, watch, create, update, patch, delete, deletecollection, administer]
  - apiGroups: [ipam.local.sdn.cozystack.io]
    resources: [ippools, ipreservations, ipamconfigs, ipblocks, ipholders]
    verbs: [get, list, watch, create, update, patch, delete, deletecollection]
  - apiGroups: [local.sdn.cozystack.io]
    resources: [ipaddressclaims]
    verbs: [get, list, watch]
---
# Source: ipledger/templates/roles.yaml
# For drivers that do not come with this chart and bring no role of their own, bound to the service
# account of each. The policies know a driver by the right to create addresses, and hold it to its own
# fields. What it needs beyond the ledger (Services, leases, events) is its own to ask for.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "ipledger-system:ipledger:driver"
  labels:
    app.kubernetes.io/component: roles
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
rules:
  - apiGroups: [local.sdn.cozystack.io]
    resources: [ipaddressclasses]
    verbs: [get, list, watch]
  - apiGroups: [local.sdn.cozystack.io]
    resources: [ipaddresses]
    verbs: [get, list, watch, create, update, patch]
  # For the annotation that says why a claim cannot be served, and nothing else.
  - apiGroups: [local.sdn.cozystack.io]
    resources: [ipaddressclaims]
    verbs: [get, list, watch, update, patch]
  - apiGroups: [local.sdn.cozystack.io]
    resources: [ipaddressclasses/status, ipaddresses/status]
    verbs: [get, update, patch]
---
# Source: ipledger/templates/roles.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "ipledger-system:ipledger:classes-view"
  labels:
    app.kubernetes.io/component: roles
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
rules:
  - apiGroups: [local.sdn.cozystack.io]
    resources: [ipaddressclasses]
    verbs: [get, list, watch]
  - apiGroups: [ipam.local.sdn.cozystack.io]
    resources: [ippools]
    verbs: [get, list, watch]
---
# Source: ipledger/templates/core.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "ipledger-system:ipledger:core"
  labels:
    app.kubernetes.io/component: core
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: "ipledger-system:ipledger:core"
subjects:
  - kind: ServiceAccount
    name: ipledger-core
    namespace: ipledger-system
---
# Source: ipledger/templates/driver-range.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "ipledger-system:ipledger:range"
  labels:
    app.kubernetes.io/component: range
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: "ipledger-system:ipledger:range"
subjects:
  - kind: ServiceAccount
    name: ipledger-range
    namespace: ipledger-system
---
# Source: ipledger/templates/roles.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "ipledger-system:ipledger:classes-view"
  labels:
    app.kubernetes.io/component: roles
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: "ipledger-system:ipledger:classes-view"
subjects:
  - apiGroup: rbac.authorization.k8s.io
    kind: Group
    name: system:authenticated

---
# Source: ipledger/templates/core.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: ipledger-core
  namespace: ipledger-system
  labels:
    app.kubernetes.io/component: core
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: ["ipledger-core"]
    verbs: [get, update]
  # A name cannot be said for what does not exist yet.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
---
# Source: ipledger/templates/driver-range.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: ipledger-range
  namespace: ipledger-system
  labels:
    app.kubernetes.io/component: range
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: ["ipledger-range"]
    verbs: [get, update]
  # A name cannot be said for what does not exist yet.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
---
# Source: ipledger/templates/core.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: ipledger-core
  namespace: ipledger-system
  labels:
    app.kubernetes.io/component: core
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: ipledger-core
subjects:
  - kind: ServiceAccount
    name: ipledger-core
    namespace: ipledger-system
---
# Source: ipledger/templates/driver-range.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: ipledger-range
  namespace: ipledger-system
  labels:
    app.kubernetes.io/component: range
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: ipledger-range
subjects:
  - kind: ServiceAccount
    name: ipledger-range
    namespace: ipledger-system
---
# Source: ipledger/templates/core.yaml
# For who reads the metrics: every pod, also one that is not ready.
apiVersion: v1
kind: Service
metadata:
  name: ipledger-core
  namespace: ipledger-system
  labels:
    app.kubernetes.io/component: core
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: "ipledger"
    app.kubernetes.io/instance: "ipledger"
    app.kubernetes.io/component: core
  ports:
    - name: http
      port: 8080
      targetPort: http
---
# Source: ipledger/templates/driver-range.yaml
# For who reads the metrics: every pod, also one that is not ready.
apiVersion: v1
kind: Service
metadata:
  name: ipledger-range
  namespace: ipledger-system
  labels:
    app.kubernetes.io/component: range
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: "ipledger"
    app.kubernetes.io/instance: "ipledger"
    app.kubernetes.io/component: range
  ports:
    - name: http
      port: 8080
      targetPort: http
---
# Source: ipledger/templates/core.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ipledger-core
  namespace: ipledger-system
  labels:
    app.kubernetes.io/component: core
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: "ipledger"
      app.kubernetes.io/instance: "ipledger"
      app.kubernetes.io/component: core
  template:
    metadata:
      labels:
        app.kubernetes.io/component: core
        app.kubernetes.io/instance: ipledger
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/name: ipledger
        app.kubernetes.io/version: 0.1.0
        helm.sh/chart: ipledger-0.1.0
    spec:
      serviceAccountName: ipledger-core
      automountServiceAccountToken: true
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 20
      containers:
        - name: ipledger
          image: ipledger:0.1.0
          imagePullPolicy: IfNotPresent
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 100m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          args:
            - "controller"
            - --listen=[::]:8080
            - --lease=ipledger-system/ipledger-core
            - --lease-duration=15s
          env:
            - name: IPLEDGER_LOG
              value: "info"
          ports:
            - name: http
              containerPort: 8080
          livenessProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 20
            failureThreshold: 3
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            periodSeconds: 5
      topologySpreadConstraints:
        -
          labelSelector:
            matchLabels:
              app.kubernetes.io/component: core
              app.kubernetes.io/instance: ipledger
              app.kubernetes.io/name: ipledger
          matchLabelKeys:
          - pod-template-hash
          maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
---
# Source: ipledger/templates/driver-range.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ipledger-range
  namespace: ipledger-system
  labels:
    app.kubernetes.io/component: range
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: "ipledger"
      app.kubernetes.io/instance: "ipledger"
      app.kubernetes.io/component: range
  template:
    metadata:
      labels:
        app.kubernetes.io/component: range
        app.kubernetes.io/instance: ipledger
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/name: ipledger
        app.kubernetes.io/version: 0.1.0
        helm.sh/chart: ipledger-0.1.0
    spec:
      serviceAccountName: ipledger-range
      automountServiceAccountToken: true
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 20
      containers:
        - name: ipledger
          image: ipledger:0.1.0
          imagePullPolicy: IfNotPresent
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 100m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          args:
            - "driver"
            - "range"
            - --listen=[::]:8080
            - --lease=ipledger-system/ipledger-range
            - --lease-duration=15s
          env:
            - name: IPLEDGER_LOG
              value: "info"
          ports:
            - name: http
              containerPort: 8080
          livenessProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 20
            failureThreshold: 3
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            periodSeconds: 5
      topologySpreadConstraints:
        -
          labelSelector:
            matchLabels:
              app.kubernetes.io/component: range
              app.kubernetes.io/instance: ipledger
              app.kubernetes.io/name: ipledger
          matchLabelKeys:
          - pod-template-hash
          maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
---
# Source: ipledger/templates/policies/classes.yaml
# A claim may draw only from a class on which its writer has the verb `use`, given for the cluster or
# in the claim's namespace. A claim that names an address must name the class too, so that the core
# compares the two; otherwise any class could be drawn from.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: "ipledger-system.ipledger.use-of-classes"
  labels:
    app.kubernetes.io/component: policies
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [local.sdn.cozystack.io]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE]
        resources: [ipaddressclaims]
  matchConditions:
    - name: what-is-asked-for-changes
      expression: >-
        oldObject == null ||
        object.?spec.?className.orValue('') != oldObject.?spec.?className.orValue('') ||
        object.?spec.?addressName.orValue('') != oldObject.?spec.?addressName.orValue('') ||
        object.?spec.?family.orValue('IPv4') != oldObject.?spec.?family.orValue('IPv4')
  variables:
    - name: className
      expression: >-
        object.?spec.?className.orValue('')
    - name: addressName
      expression: >-
        object.?spec.?addressName.orValue('')
  validations:
    - expression: >-
        variables.className == '' ||
        authorizer.group('local.sdn.cozystack.io').resource('ipaddressclasses').name(variables.className)
        .namespace(object.metadata.namespace).check('use').allowed()
      messageExpression: >-
        'class ' + variables.className + ' may not be used here: ask an administrator for the verb "use" on ipaddressclasses/' + variables.className
      reason: Forbidden
    - expression: >-
        variables.className != '' || variables.addressName == '' ||
        authorizer.group('local.sdn.cozystack.io').resource('ipaddressclasses')
        .namespace(object.metadata.namespace).check('use').allowed()
      message: >-
        a claim with spec.addressName must name the class of that address in spec.className
      reason: Forbidden
---
# Source: ipledger/templates/policies/classes.yaml
# The same for a claim that names no class, for each class that is the default when the claim is
# written. Moving the default later is an act of an administrator.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: "ipledger-system.ipledger.use-of-default-class"
  labels:
    app.kubernetes.io/component: policies
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
spec:
  failurePolicy: Fail
  paramKind:
    apiVersion: local.sdn.cozystack.io/v1alpha1
    kind: IPAddressClass
  matchConstraints:
    resourceRules:
      - apiGroups: [local.sdn.cozystack.io]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE]
        resources: [ipaddressclaims]
  matchConditions:
    - name: what-is-asked-for-changes
      expression: >-
        oldObject == null ||
        object.?spec.?className.orValue('') != oldObject.?spec.?className.orValue('') ||
        object.?spec.?addressName.orValue('') != oldObject.?spec.?addressName.orValue('') ||
        object.?spec.?family.orValue('IPv4') != oldObject.?spec.?family.orValue('IPv4')
  validations:
    - expression: >-
        object.?spec.?className.orValue('') != '' || object.?spec.?addressName.orValue('') != '' ||
        params.metadata.?annotations[?'ipaddressclass.local.sdn.cozystack.io/is-default-class'].orValue('') != 'true' ||
        authorizer.group('local.sdn.cozystack.io').resource('ipaddressclasses').name(params.metadata.name)
        .namespace(object.metadata.namespace).check('use').allowed()
      messageExpression: >-
        'the default class ' + params.metadata.name + ' may not be used here: name another class in spec.className, or ask an administrator for the verb "use" on ipaddressclasses/' + params.metadata.name
      reason: Forbidden
---
# Source: ipledger/templates/policies/owners.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  labels:
    app.kubernetes.io/component: policies
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
  name: ipledger-system.ipledger.addresses
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups:
      - local.sdn.cozystack.io
      apiVersions:
      - '*'
      operations:
      - CREATE
      - UPDATE
      resources:
      - ipaddresses
  validations:
  - expression: variables.isCore || variables.isDriver || variables.isAdministrator
      || variables.isGarbageCollection
    message: addresses are written by drivers, the binding core and administrators
      alone; ask for one with an IPAddressClaim
    reason: Forbidden
  - expression: oldObject != null || variables.isAdministrator || (variables.isDriver
      && !variables.isCore)
    message: 'the binding core creates no addresses: drivers and administrators do'
    reason: Forbidden
  - expression: oldObject == null || variables.isCore || variables.isAdministrator
      || (object.spec.?claimRef.hasValue() == oldObject.spec.?claimRef.hasValue()
      && object.spec.?claimRef.?namespace.orValue('') == oldObject.spec.?claimRef.?namespace.orValue('')
      && object.spec.?claimRef.?name.orValue('') == oldObject.spec.?claimRef.?name.orValue('')
      && object.spec.?claimRef.?uid.orValue('') == oldObject.spec.?claimRef.?uid.orValue(''))
    message: spec.claimRef of an existing address is written by the binding core alone
      (an administrator may clear it); a driver sets it when it creates the address
    reason: Forbidden
  - expression: variables.holder == '' || (variables.isCore && !variables.isAdministrator)
      || (object.spec.?claimRef.?namespace.orValue('') == oldObject.spec.claimRef.namespace
      && object.spec.?claimRef.?name.orValue('') == oldObject.spec.claimRef.name &&
      object.spec.?claimRef.?uid.orValue('') == variables.holder && (!variables.isAdministrator
      || object.metadata.?annotations[?'local.sdn.cozystack.io/parked-for'].orValue('')
      != variables.holder || oldObject.metadata.?annotations[?'local.sdn.cozystack.io/parked-for'].orValue('')
      == variables.holder)) || (object.metadata.?annotations[?'local.sdn.cozystack.io/take-from'].orValue('')
      == variables.holder && oldObject.metadata.?annotations[?'local.sdn.cozystack.io/take-from'].orValue('')
      != variables.holder)
    messageExpression: '''claim '' + oldObject.spec.claimRef.namespace + ''/'' + oldObject.spec.claimRef.name
      + '' holds this address, and this change would take it away; delete the claim
      to release it, or say that you mean it with the annotation local.sdn.cozystack.io/take-from:
      '' + variables.holder + '' in the same write'''
    reason: Forbidden
  - expression: oldObject == null || variables.isAdministrator || (object.spec.address
      == oldObject.spec.address && object.spec.?inUseBy.orValue('') == oldObject.spec.?inUseBy.orValue('')
      && object.spec.?className == oldObject.spec.?className && object.spec.?reclaimPolicy.orValue('Retain')
      == oldObject.spec.?reclaimPolicy.orValue('Retain') && object.spec.?source ==
      oldObject.spec.?source)
    message: only an administrator changes what an existing address says of itself
      (spec.className, spec.reclaimPolicy, spec.inUseBy)
    reason: Forbidden
  - expression: 'variables.isCore || variables.isAdministrator || (object.metadata.?annotations[?''local.sdn.cozystack.io/bound-by-core''].orValue('''')
      == (oldObject == null ? '''' : oldObject.metadata.?annotations[?''local.sdn.cozystack.io/bound-by-core''].orValue(''''))
      && object.metadata.?annotations[?''local.sdn.cozystack.io/parked-for''].orValue('''')
      == (oldObject == null ? '''' : oldObject.metadata.?annotations[?''local.sdn.cozystack.io/parked-for''].orValue('''')))'
    message: the annotations local.sdn.cozystack.io/bound-by-core and local.sdn.cozystack.io/parked-for
      are written by the binding core alone (an administrator may let a parked address
      serve)
    reason: Forbidden
  - expression: 'variables.isCore || variables.isAdministrator || object.metadata.?finalizers.orValue([]).filter(f,
      f == ''local.sdn.cozystack.io/address-protection'') == (oldObject == null ?
      [] : oldObject.metadata.?finalizers.orValue([]).filter(f, f == ''local.sdn.cozystack.io/address-protection''))'
    message: the finalizer local.sdn.cozystack.io/address-protection is added and
      removed by the binding core alone
    reason: Forbidden
  - expression: 'variables.isDriver || variables.isAdministrator || object.metadata.?finalizers.orValue([]).filter(f,
      f != ''local.sdn.cozystack.io/address-protection'' && f != ''foregroundDeletion''
      && f != ''orphan'') == (oldObject == null ? [] : oldObject.metadata.?finalizers.orValue([]).filter(f,
      f != ''local.sdn.cozystack.io/address-protection'' && f != ''foregroundDeletion''
      && f != ''orphan''))'
    message: finalizers of drivers are added and removed by drivers alone
    reason: Forbidden
  - expression: 'variables.isAdministrator || object.metadata.?annotations[?''local.sdn.cozystack.io/reserved''].orValue('''')
      == (oldObject == null ? '''' : oldObject.metadata.?annotations[?''local.sdn.cozystack.io/reserved''].orValue(''''))'
    message: the annotation local.sdn.cozystack.io/reserved is written by administrators
      alone; leave it as it is
    reason: Forbidden
  - expression: oldObject == null || variables.isAdministrator || !(variables.isCore
      || variables.isDriver) || object.metadata.?ownerReferences.orValue([]) == oldObject.metadata.?ownerReferences.orValue([])
    message: the owners of an existing address are not changed by the core or a driver;
      a driver names them when it creates the address
    reason: Forbidden
  variables:
  - expression: authorizer.group('local.sdn.cozystack.io').resource('ipaddressclaims').check('bind').allowed()
    name: isCore
  - expression: authorizer.group('local.sdn.cozystack.io').resource('ipaddresses').check('create').allowed()
    name: isDriver
  - expression: authorizer.group('local.sdn.cozystack.io').resource('ipaddresses').check('administer').allowed()
    name: isAdministrator
  - expression: object.metadata.?ownerReferences.orValue([]).all(o, oldObject != null
      && oldObject.metadata.?ownerReferences.orValue([]).exists(was, was.uid == o.uid))
    name: addsNoOwner
  - expression: oldObject != null && variables.addsNoOwner && object.spec == oldObject.spec
      && object.metadata.?labels.orValue({}) == oldObject.metadata.?labels.orValue({})
      && object.metadata.?annotations.orValue({}) == oldObject.metadata.?annotations.orValue({})
      && object.metadata.?finalizers.orValue([]).filter(f, f != 'foregroundDeletion'
      && f != 'orphan') == oldObject.metadata.?finalizers.orValue([]).filter(f, f
      != 'foregroundDeletion' && f != 'orphan')
    name: isGarbageCollection
  - expression: 'oldObject == null || oldObject.?status.?phase.orValue('''') == ''Released''
      || oldObject.?status.?conditions.orValue([]).exists(c, c.type == ''Reclaimed''
      && c.status == ''True'') ? '''' : oldObject.spec.?claimRef.?uid.orValue('''')'
    name: holder
---
# Source: ipledger/templates/policies/owners.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  labels:
    app.kubernetes.io/component: policies
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
  name: ipledger-system.ipledger.address-status
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups:
      - local.sdn.cozystack.io
      apiVersions:
      - '*'
      operations:
      - UPDATE
      resources:
      - ipaddresses/status
  validations:
  - expression: variables.isCore || variables.isDriver || variables.isAdministrator
    message: the status of an address is written by drivers and the binding core alone
    reason: Forbidden
  - expression: variables.was == variables.will || variables.isAdministrator || (variables.isDriver
      && (variables.was in ['Conflict', 'Lost'] || variables.will in ['Conflict',
      'Lost'])) || (variables.isCore && !(variables.was in ['Conflict', 'Lost']) &&
      !(variables.will in ['Conflict', 'Lost']))
    messageExpression: '''phase '' + variables.was + '' -> '' + variables.will + '':
      Conflict and Lost are entered and left by drivers alone, all other phases are
      written by the binding core alone'''
    reason: Forbidden
  - expression: variables.isDriver || variables.isAdministrator || object.?status.?associatedTo
      == oldObject.?status.?associatedTo
    message: status.associatedTo is written by drivers alone
    reason: Forbidden
  - expression: variables.isCore || variables.isAdministrator || object.?status.?conditions.orValue([]).filter(c,
      c.type in ['Bound', 'Valid', 'Reclaimed']) == oldObject.?status.?conditions.orValue([]).filter(c,
      c.type in ['Bound', 'Valid', 'Reclaimed'])
    message: the conditions Bound, Valid and Reclaimed are written by the binding
      core alone; write status with a patch, or keep the conditions that you have
      read
    reason: Forbidden
  variables:
  - expression: authorizer.group('local.sdn.cozystack.io').resource('ipaddressclaims').check('bind').allowed()
    name: isCore
  - expression: authorizer.group('local.sdn.cozystack.io').resource('ipaddresses').check('create').allowed()
    name: isDriver
  - expression: authorizer.group('local.sdn.cozystack.io').resource('ipaddresses').check('administer').allowed()
    name: isAdministrator
  - expression: oldObject.?status.?phase.orValue('')
    name: was
  - expression: object.?status.?phase.orValue('')
    name: will
---
# Source: ipledger/templates/policies/owners.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  labels:
    app.kubernetes.io/component: policies
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
  name: ipledger-system.ipledger.claims
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups:
      - local.sdn.cozystack.io
      apiVersions:
      - '*'
      operations:
      - CREATE
      - UPDATE
      resources:
      - ipaddressclaims
  validations:
  - expression: 'variables.isCore || object.metadata.?annotations[?''local.sdn.cozystack.io/provisioner''].orValue('''')
      == (oldObject == null ? '''' : oldObject.metadata.?annotations[?''local.sdn.cozystack.io/provisioner''].orValue(''''))'
    message: the annotation local.sdn.cozystack.io/provisioner is written by the binding
      core alone; leave it out (or as it is), and choose the driver through spec.className
    reason: Forbidden
  - expression: 'variables.isDriver || object.metadata.?annotations[?''local.sdn.cozystack.io/provisioning-status''].orValue('''')
      == (oldObject == null ? '''' : oldObject.metadata.?annotations[?''local.sdn.cozystack.io/provisioning-status''].orValue(''''))'
    message: the annotation local.sdn.cozystack.io/provisioning-status is written
      by drivers alone; leave it out (or as it is)
    reason: Forbidden
  - expression: 'variables.isCore || object.metadata.?finalizers.orValue([]).filter(f,
      f == ''local.sdn.cozystack.io/claim-protection'') == (oldObject == null ? []
      : oldObject.metadata.?finalizers.orValue([]).filter(f, f == ''local.sdn.cozystack.io/claim-protection''))'
    message: the finalizer local.sdn.cozystack.io/claim-protection is added and removed
      by the binding core alone; leave it out of a new claim, and delete a claim without
      touching it
    reason: Forbidden
  - expression: 'variables.isCore || variables.isDriver || object.metadata.?finalizers.orValue([]).filter(f,
      f != ''local.sdn.cozystack.io/claim-protection'' && f.contains(''local.sdn.cozystack.io/''))
      == (oldObject == null ? [] : oldObject.metadata.?finalizers.orValue([]).filter(f,
      f != ''local.sdn.cozystack.io/claim-protection'' && f.contains(''local.sdn.cozystack.io/'')))'
    message: finalizers of local.sdn.cozystack.io are added and removed by the core
      and the drivers alone; leave them as they are
    reason: Forbidden
  - expression: variables.isTenant || (oldObject != null && object.?spec.?className.orValue('')
      == oldObject.?spec.?className.orValue('') && object.?spec.?addressName.orValue('')
      == oldObject.?spec.?addressName.orValue('') && object.?spec.?family.orValue('IPv4')
      == oldObject.?spec.?family.orValue('IPv4'))
    message: spec of a claim is written by who may create claims in its namespace,
      not by the core or a driver
    reason: Forbidden
  - expression: variables.isTenant || (oldObject != null && object.metadata.?labels.orValue({})
      == oldObject.metadata.?labels.orValue({}) && variables.annotations.all(a, a
      in ['local.sdn.cozystack.io/provisioner', 'local.sdn.cozystack.io/provisioning-status']
      || (a in variables.oldAnnotations && variables.annotations[a] == variables.oldAnnotations[a]))
      && variables.oldAnnotations.all(a, a in ['local.sdn.cozystack.io/provisioner',
      'local.sdn.cozystack.io/provisioning-status'] || a in variables.annotations))
    message: labels and annotations of a claim are written by who may create claims
      in its namespace; the core and drivers have an annotation each
    reason: Forbidden
  - expression: variables.isTenant || variables.isDriver || (oldObject != null &&
      object.metadata.?finalizers.orValue([]).filter(f, !f.contains('local.sdn.cozystack.io/')
      && f != 'foregroundDeletion' && f != 'orphan') == oldObject.metadata.?finalizers.orValue([]).filter(f,
      !f.contains('local.sdn.cozystack.io/') && f != 'foregroundDeletion' && f !=
      'orphan'))
    message: finalizers of a claim outside local.sdn.cozystack.io are written by its
      tenant and by drivers, not by the core
    reason: Forbidden
  - expression: variables.isTenant || (oldObject != null && object.metadata.?ownerReferences.orValue([])
      == oldObject.metadata.?ownerReferences.orValue([]))
    message: the owners of a claim are named by who may create claims in its namespace,
      not by the core or a driver
    reason: Forbidden
  variables:
  - expression: authorizer.group('local.sdn.cozystack.io').resource('ipaddressclaims').check('bind').allowed()
    name: isCore
  - expression: authorizer.group('local.sdn.cozystack.io').resource('ipaddresses').check('create').allowed()
    name: isDriver
  - expression: '!(variables.isCore || variables.isDriver) || authorizer.group(''local.sdn.cozystack.io'').resource(''ipaddressclaims'').namespace(object.metadata.namespace).check(''create'').allowed()'
    name: isTenant
  - expression: object.metadata.?annotations.orValue({})
    name: annotations
  - expression: 'oldObject == null ? {} : oldObject.metadata.?annotations.orValue({})'
    name: oldAnnotations
---
# Source: ipledger/templates/policies/owners.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  labels:
    app.kubernetes.io/component: policies
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
  name: ipledger-system.ipledger.claim-status
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups:
      - local.sdn.cozystack.io
      apiVersions:
      - '*'
      operations:
      - UPDATE
      resources:
      - ipaddressclaims/status
  validations:
  - expression: variables.isCore
    message: the status of a claim is written by the binding core alone; a driver
      says why it cannot serve a claim in the annotation local.sdn.cozystack.io/provisioning-status
    reason: Forbidden
  variables:
  - expression: authorizer.group('local.sdn.cozystack.io').resource('ipaddressclaims').check('bind').allowed()
    name: isCore
---
# Source: ipledger/templates/policies/classes.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: "ipledger-system.ipledger.use-of-classes"
  labels:
    app.kubernetes.io/component: policies
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
spec:
  policyName: "ipledger-system.ipledger.use-of-classes"
  validationActions: ["Deny"]
---
# Source: ipledger/templates/policies/classes.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: "ipledger-system.ipledger.use-of-default-class"
  labels:
    app.kubernetes.io/component: policies
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
spec:
  policyName: "ipledger-system.ipledger.use-of-default-class"
  validationActions: ["Deny"]
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow

---
# Source: ipledger/templates/policies/owners.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: "ipledger-system.ipledger.addresses"
  labels:
    app.kubernetes.io/component: policies
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
spec:
  policyName: "ipledger-system.ipledger.addresses"
  validationActions: ["Deny"]
---
# Source: ipledger/templates/policies/owners.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: "ipledger-system.ipledger.address-status"
  labels:
    app.kubernetes.io/component: policies
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
spec:
  policyName: "ipledger-system.ipledger.address-status"
  validationActions: ["Deny"]
---
# Source: ipledger/templates/policies/owners.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: "ipledger-system.ipledger.claims"
  labels:
    app.kubernetes.io/component: policies
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
spec:
  policyName: "ipledger-system.ipledger.claims"
  validationActions: ["Deny"]
---
# Source: ipledger/templates/policies/owners.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: "ipledger-system.ipledger.claim-status"
  labels:
    app.kubernetes.io/component: policies
    app.kubernetes.io/instance: ipledger
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: ipledger
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: ipledger-0.1.0
spec:
  policyName: "ipledger-system.ipledger.claim-status"
  validationActions: ["Deny"]
