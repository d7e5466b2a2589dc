# The specs of the definitions and admission policies before they were derived from the kinds, by name and without descriptions.
ipaddressclasses.local.sdn.cozystack.io:
  group: local.sdn.cozystack.io
  names:
    categories: [ipledger]
    kind: IPAddressClass
    listKind: IPAddressClassList
    plural: ipaddressclasses
    shortNames: [ipaddrclass]
    singular: ipaddressclass
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - {jsonPath: .spec.provisioner, name: Provisioner, type: string}
    - {jsonPath: .spec.reclaimPolicy, name: Policy, type: string}
    - {jsonPath: .metadata.annotations.ipaddressclass\.local\.sdn\.cozystack\.io/is-default-class, name: Default, type: string}
    - {jsonPath: '.status.conditions[?(@.type=="Ready")].status', name: Ready, priority: 1, type: string}
    - {jsonPath: .metadata.creationTimestamp, name: Age, type: date}
    name: v1alpha1
    schema:
      openAPIV3Schema:
        properties:
          apiVersion: {type: string}
          kind: {type: string}
          metadata: {type: object}
          spec:
            properties:
              parameters: {type: object, x-kubernetes-preserve-unknown-fields: true}
              provisioner:
                maxLength: 253
                pattern: ^.
                type: string
                x-kubernetes-validations:
                - {message: cannot be changed; delete the object and create it anew, rule: self == oldSelf}
              reclaimPolicy:
                default: Retain
                enum: [Retain, Delete]
                type: string
            required: [provisioner]
            type: object
          status:
            properties:
              capacity:
                items:
                  properties:
                    cooling: {maxLength: 64, type: string}
                    excluded: {maxLength: 64, type: string}
                    family: {maxLength: 16, type: string}
                    free: {maxLength: 64, type: string}
                    inUse: {maxLength: 64, type: string}
                    outOfRange: {maxLength: 64, type: string}
                    parked: {maxLength: 64, type: string}
                    released: {maxLength: 64, type: string}
                    total: {maxLength: 64, type: string}
                    used: {maxLength: 64, type: string}
                  required: [family, total, used, free, cooling, excluded, outOfRange]
                  type: object
                maxItems: 8
                type: array
                x-kubernetes-list-type: atomic
              conditions:
                items:
                  properties:
                    lastTransitionTime: {format: date-time, type: string}
                    message: {maxLength: 32768, type: string}
                    observedGeneration: {format: int64, minimum: 0, type: integer}
                    reason: {maxLength: 1024, type: string}
                    status:
                      enum: ['True', 'False', Unknown]
                      type: string
                    type: {maxLength: 316, type: string}
                  required: [type, status]
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-map-keys: [type]
                x-kubernetes-list-type: map
              outOfRange:
                items: {maxLength: 253, type: string}
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
            type: object
        required: [spec]
        type: object
    selectableFields:
    - {jsonPath: .spec.provisioner}
    served: true
    storage: true
    subresources:
      status: {}
ipaddresses.local.sdn.cozystack.io:
  group: local.sdn.cozystack.io
  names:
    categories: [ipledger]
    kind: IPAddress
    listKind: IPAddressList
    plural: ipaddresses
    shortNames: [ipaddr]
    singular: ipaddress
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - {jsonPath: .spec.address, name: Address, type: string}
    - {jsonPath: .status.phase, name: Phase, type: string}
    - {jsonPath: .spec.className, name: Class, type: string}
    - {jsonPath: .spec.claimRef.namespace, name: Namespace, type: string}
    - {jsonPath: .spec.claimRef.name, name: Claim, type: string}
    - {jsonPath: .spec.reclaimPolicy, name: Policy, priority: 1, type: string}
    - {jsonPath: .status.associatedTo.name, name: Workload, priority: 1, type: string}
    - {jsonPath: '.status.conditions[?(@.type=="Bound")].reason', name: Reason, priority: 1, type: string}
    - {jsonPath: .spec.inUseBy, name: In use by, priority: 1, type: string}
    - {jsonPath: .metadata.creationTimestamp, name: Age, type: date}
    name: v1alpha1
    schema:
      openAPIV3Schema:
        properties:
          apiVersion: {type: string}
          kind: {type: string}
          metadata: {type: object}
          spec:
            properties:
              address:
                maxLength: 45
                type: string
                x-kubernetes-validations:
                - {message: cannot be changed; delete the object and create it anew, rule: self == oldSelf}
                - {message: 'must be an IP address in its canonical form, for example 192.0.2.7 or 2001:db8::7', rule: isIP(self) && ip.isCanonical(self)}
                - {message: 'must be the address of one host: unspecified, loopback, multicast and broadcast addresses cannot be claimed', rule: '!isIP(self)
                    || ((ip(self).isGlobalUnicast() || ip(self).isLinkLocalUnicast()) && !self.startsWith(''0.''))'}
              claimRef:
                properties:
                  name: {maxLength: 253, pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$', type: string}
                  namespace: {maxLength: 63, pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?$', type: string}
                  uid: {maxLength: 128, type: string}
                required: [namespace, name]
                type: object
              className: {maxLength: 253, pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$', type: string}
              inUseBy: {maxLength: 256, type: string}
              reclaimPolicy:
                default: Retain
                enum: [Retain, Delete]
                type: string
              source:
                properties:
                  fromClass: {type: object}
                  providerRef:
                    properties:
                      id: {maxLength: 1024, pattern: ^., type: string}
                    required: [id]
                    type: object
                type: object
                x-kubernetes-validations:
                - {message: must have exactly one of fromClass and providerRef, rule: has(self.fromClass) != has(self.providerRef)}
            required: [address, className]
            type: object
            x-kubernetes-validations:
            - {message: source cannot be changed; delete the object and create it anew, rule: '!has(oldSelf.source) || (has(self.source) && self.source
                == oldSelf.source)'}
            - {fieldPath: .inUseBy, message: keeps the address from every claim and cannot be used with claimRef; leave one of them out, rule: '!has(self.inUseBy)
                || self.inUseBy == '''' || !has(self.claimRef)'}
          status:
            properties:
              associatedTo:
                properties:
                  kind: {maxLength: 63, type: string}
                  name: {maxLength: 253, type: string}
                  namespace: {maxLength: 63, type: string}
                  uid: {maxLength: 128, type: string}
                required: [kind, namespace, name]
                type: object
              conditions:
                items:
                  properties:
                    lastTransitionTime: {format: date-time, type: string}
                    message: {maxLength: 32768, type: string}
                    observedGeneration: {format: int64, minimum: 0, type: integer}
                    reason: {maxLength: 1024, type: string}
                    status:
                      enum: ['True', 'False', Unknown]
                      type: string
                    type: {maxLength: 316, type: string}
                  required: [type, status]
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-map-keys: [type]
                x-kubernetes-list-type: map
              phase:
                enum: [Pending, Available, Bound, Released, Conflict, Lost]
                type: string
            type: object
        required: [spec]
        type: object
        x-kubernetes-validations:
        - {message: 'the name of an address object comes from its address: ip- and the address with - for . and :', messageExpression: '''metadata.name
            must be '' + (''ip-'' + self.spec.address.replace(''.'', ''-'').replace('':'', ''-'') + (self.spec.address.endsWith('':'') ? ''0''
            : '''')) + '': the name of an address object comes from its address, so that one address has one object only''', optionalOldSelf: true,
          rule: 'oldSelf.hasValue() || self.metadata.name == (''ip-'' + self.spec.address.replace(''.'', ''-'').replace('':'', ''-'') + (self.spec.address.endsWith('':'')
            ? ''0'' : ''''))'}
    selectableFields:
    - {jsonPath: .spec.address}
    - {jsonPath: .spec.className}
    - {jsonPath: .spec.claimRef.namespace}
    - {jsonPath: .spec.claimRef.name}
    - {jsonPath: .spec.claimRef.uid}
    - {jsonPath: .status.phase}
    served: true
    storage: true
    subresources:
      status: {}
ipaddressclaims.local.sdn.cozystack.io:
  group: local.sdn.cozystack.io
  names:
    categories: [ipledger]
    kind: IPAddressClaim
    listKind: IPAddressClaimList
    plural: ipaddressclaims
    shortNames: [ipaddrclaim]
    singular: ipaddressclaim
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - {jsonPath: .status.phase, name: Phase, type: string}
    - {jsonPath: .spec.family, name: Family, type: string}
    - {jsonPath: .status.className, name: Class, type: string}
    - {jsonPath: .status.addressText, name: Addresses, type: string}
    - {jsonPath: .spec.addressName, name: Wants, priority: 1, type: string}
    - {jsonPath: '.status.conditions[?(@.type=="Bound")].reason', name: Reason, priority: 1, type: string}
    - {jsonPath: .metadata.creationTimestamp, name: Age, type: date}
    name: v1alpha1
    schema:
      openAPIV3Schema:
        properties:
          apiVersion: {type: string}
          kind: {type: string}
          metadata: {type: object}
          spec:
            default: {}
            properties:
              addressName: {maxLength: 253, pattern: '^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$', type: string}
              className: {maxLength: 253, pattern: '^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$', type: string}
              family:
                default: IPv4
                enum: [IPv4, IPv6, Dual]
                type: string
            type: object
            x-kubernetes-validations:
            - {message: 'addressName names one address and cannot be used with family Dual; leave it out, or ask for IPv4 or IPv6', rule: '!has(self.addressName)
                || self.addressName == '''' || !has(self.family) || self.family != ''Dual'''}
          status:
            properties:
              addressText: {maxLength: 1024, type: string}
              addresses:
                items:
                  properties:
                    address: {maxLength: 45, type: string}
                    name: {maxLength: 253, type: string}
                  required: [name, address]
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
              className: {maxLength: 253, type: string}
              conditions:
                items:
                  properties:
                    lastTransitionTime: {format: date-time, type: string}
                    message: {maxLength: 32768, type: string}
                    observedGeneration: {format: int64, minimum: 0, type: integer}
                    reason: {maxLength: 1024, type: string}
                    status:
                      enum: ['True', 'False', Unknown]
                      type: string
                    type: {maxLength: 316, type: string}
                  required: [type, status]
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-map-keys: [type]
                x-kubernetes-list-type: map
              lostAddresses:
                items:
                  properties:
                    address: {maxLength: 45, type: string}
                    name: {maxLength: 253, type: string}
                  required: [name, address]
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              phase:
                enum: [Pending, Bound, Lost]
                type: string
            type: object
            x-kubernetes-map-type: atomic
        type: object
        x-kubernetes-validations:
        - {fieldPath: .spec.className, message: className cannot be changed while the claim is Bound or Lost; delete the claim and create it anew,
          rule: '!has(oldSelf.status) || !has(oldSelf.status.phase) || !(oldSelf.status.phase in [''Bound'', ''Lost'']) || (has(self.spec.className)
            && has(oldSelf.spec.className) && self.spec.className == oldSelf.spec.className) || ((!has(self.spec.className) || self.spec.className
            == '''') && (!has(oldSelf.spec.className) || oldSelf.spec.className == ''''))'}
        - {fieldPath: .spec.family, message: family cannot be changed while the claim is Bound or Lost; delete the claim and create it anew, rule: '!has(oldSelf.status)
            || !has(oldSelf.status.phase) || !(oldSelf.status.phase in [''Bound'', ''Lost'']) || (has(self.spec.family) && has(oldSelf.spec.family)
            && self.spec.family == oldSelf.spec.family) || ((!has(self.spec.family) || self.spec.family == '''') && (!has(oldSelf.spec.family)
            || oldSelf.spec.family == ''''))'}
        - {fieldPath: .spec.addressName, message: addressName cannot be changed while the claim is Bound or Lost; delete the claim and create
            it anew, rule: '!has(oldSelf.status) || !has(oldSelf.status.phase) || !(oldSelf.status.phase in [''Bound'', ''Lost'']) || (has(self.spec.addressName)
            && has(oldSelf.spec.addressName) && self.spec.addressName == oldSelf.spec.addressName) || ((!has(self.spec.addressName) || self.spec.addressName
            == '''') && (!has(oldSelf.spec.addressName) || oldSelf.spec.addressName == ''''))'}
    selectableFields:
    - {jsonPath: .spec.className}
    - {jsonPath: .spec.addressName}
    - {jsonPath: .status.className}
    - {jsonPath: .status.phase}
    served: true
    storage: true
    subresources:
      status: {}
addresses:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [local.sdn.cozystack.io]
      apiVersions: ['*']
      operations: [CREATE, UPDATE]
      resources: [ipaddresses]
  variables:
  - {name: isCore, expression: authorizer.group('local.sdn.cozystack.io').resource('ipaddressclaims').check('bind').allowed()}
  - {name: isDriver, expression: authorizer.group('local.sdn.cozystack.io').resource('ipaddresses').check('create').allowed()}
  - {name: isAdministrator, expression: authorizer.group('local.sdn.cozystack.io').resource('ipaddresses').check('administer').allowed()}
  - {name: addsNoOwner, expression: 'object.metadata.?ownerReferences.orValue([]).all(o, oldObject != null && oldObject.metadata.?ownerReferences.orValue([]).exists(was,
      was.uid == o.uid))'}
  - {name: isGarbageCollection, expression: 'oldObject != null && variables.addsNoOwner && object.spec == oldObject.spec && object.metadata.?labels.orValue({})
      == oldObject.metadata.?labels.orValue({}) && object.metadata.?annotations.orValue({}) == oldObject.metadata.?annotations.orValue({}) &&
      object.metadata.?finalizers.orValue([]).filter(f, f != ''foregroundDeletion'' && f != ''orphan'') == oldObject.metadata.?finalizers.orValue([]).filter(f,
      f != ''foregroundDeletion'' && f != ''orphan'')'}
  - {name: holder, expression: 'oldObject == null || oldObject.?status.?phase.orValue('''') == ''Released'' || oldObject.?status.?conditions.orValue([]).exists(c,
      c.type == ''Reclaimed'' && c.status == ''True'') ? '''' : oldObject.spec.?claimRef.?uid.orValue('''')'}
  validations:
  - {expression: variables.isCore || variables.isDriver || variables.isAdministrator || variables.isGarbageCollection, message: 'addresses are
      written by drivers, the binding core and administrators alone; ask for one with an IPAddressClaim', reason: Forbidden}
  - {expression: oldObject != null || variables.isAdministrator || (variables.isDriver && !variables.isCore), message: 'the binding core creates
      no addresses: drivers and administrators do', reason: Forbidden}
  - {expression: 'oldObject == null || variables.isCore || variables.isAdministrator || (has(object.spec.claimRef) == has(oldObject.spec.claimRef)
      && object.spec.?claimRef.?namespace.orValue('''') == oldObject.spec.?claimRef.?namespace.orValue('''') && object.spec.?claimRef.?name.orValue('''')
      == oldObject.spec.?claimRef.?name.orValue('''') && object.spec.?claimRef.?uid.orValue('''') == oldObject.spec.?claimRef.?uid.orValue(''''))',
    message: spec.claimRef of an existing address is written by the binding core alone (an administrator may clear it); a driver sets it when
      it creates the address, reason: Forbidden}
  - {expression: 'variables.holder == '''' || (variables.isCore && !variables.isAdministrator) || (object.spec.?claimRef.?namespace.orValue('''')
      == oldObject.spec.claimRef.namespace && object.spec.?claimRef.?name.orValue('''') == oldObject.spec.claimRef.name && object.spec.?claimRef.?uid.orValue('''')
      == variables.holder) || object.metadata.?annotations[?''local.sdn.cozystack.io/take-from''].orValue('''') == variables.holder', messageExpression: '''claim
      '' + oldObject.spec.claimRef.namespace + ''/'' + oldObject.spec.claimRef.name + '' holds this address, and the change of spec.claimRef would
      take it away; delete the claim to release it, or say that you mean it with the annotation local.sdn.cozystack.io/take-from: '' + variables.holder
      + '' in the same write''', reason: Forbidden}
  - {expression: 'oldObject == null || variables.isAdministrator || (object.spec.address == oldObject.spec.address && object.spec.?inUseBy.orValue('''')
      == oldObject.spec.?inUseBy.orValue('''') && object.spec.?className == oldObject.spec.?className && object.spec.?reclaimPolicy.orValue(''Retain'')
      == oldObject.spec.?reclaimPolicy.orValue(''Retain'') && object.spec.?source == oldObject.spec.?source)', message: 'only an administrator
      changes what an existing address says of itself (spec.className, spec.reclaimPolicy, spec.inUseBy)', reason: Forbidden}
  - {expression: 'variables.isCore || variables.isAdministrator || (object.metadata.?annotations[?''local.sdn.cozystack.io/bound-by-core''].orValue('''')
      == (oldObject == null ? '''' : oldObject.metadata.?annotations[?''local.sdn.cozystack.io/bound-by-core''].orValue('''')) && object.metadata.?annotations[?''local.sdn.cozystack.io/parked-for''].orValue('''')
      == (oldObject == null ? '''' : oldObject.metadata.?annotations[?''local.sdn.cozystack.io/parked-for''].orValue('''')))', message: the annotations
      local.sdn.cozystack.io/bound-by-core and local.sdn.cozystack.io/parked-for are written by the binding core alone (an administrator may let
      a parked address serve), reason: Forbidden}
  - {expression: 'variables.isCore || variables.isAdministrator || object.metadata.?finalizers.orValue([]).filter(f, f == ''local.sdn.cozystack.io/address-protection'')
      == (oldObject == null ? [] : oldObject.metadata.?finalizers.orValue([]).filter(f, f == ''local.sdn.cozystack.io/address-protection''))',
    message: the finalizer local.sdn.cozystack.io/address-protection is added and removed by the binding core alone, reason: Forbidden}
  - {expression: 'variables.isDriver || variables.isAdministrator || object.metadata.?finalizers.orValue([]).filter(f, f != ''local.sdn.cozystack.io/address-protection''
      && f != ''foregroundDeletion'' && f != ''orphan'') == (oldObject == null ? [] : oldObject.metadata.?finalizers.orValue([]).filter(f, f !=
      ''local.sdn.cozystack.io/address-protection'' && f != ''foregroundDeletion'' && f != ''orphan''))', message: finalizers of drivers are added
      and removed by drivers alone, reason: Forbidden}
  - {expression: 'variables.isAdministrator || object.metadata.?annotations[?''local.sdn.cozystack.io/reserved''].orValue('''') == (oldObject
      == null ? '''' : oldObject.metadata.?annotations[?''local.sdn.cozystack.io/reserved''].orValue(''''))', message: the annotation local.sdn.cozystack.io/reserved
      is written by administrators alone; leave it as it is, reason: Forbidden}
  - {expression: 'oldObject == null || variables.isAdministrator || !(variables.isCore || variables.isDriver) || object.metadata.?ownerReferences.orValue([])
      == oldObject.metadata.?ownerReferences.orValue([])', message: the owners of an existing address are not changed by the core or a driver;
      a driver names them when it creates the address, reason: Forbidden}
address-status:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [local.sdn.cozystack.io]
      apiVersions: ['*']
      operations: [UPDATE]
      resources: [ipaddresses/status]
  variables:
  - {name: isCore, expression: authorizer.group('local.sdn.cozystack.io').resource('ipaddressclaims').check('bind').allowed()}
  - {name: isDriver, expression: authorizer.group('local.sdn.cozystack.io').resource('ipaddresses').check('create').allowed()}
  - {name: isAdministrator, expression: authorizer.group('local.sdn.cozystack.io').resource('ipaddresses').check('administer').allowed()}
  - {name: was, expression: 'oldObject.?status.?phase.orValue('''')'}
  - {name: will, expression: 'object.?status.?phase.orValue('''')'}
  validations:
  - {expression: variables.isCore || variables.isDriver || variables.isAdministrator, message: the status of an address is written by drivers
      and the binding core alone, reason: Forbidden}
  - {expression: 'variables.was == variables.will || variables.isAdministrator || (variables.isDriver && (variables.was in [''Conflict'', ''Lost'']
      || variables.will in [''Conflict'', ''Lost''])) || (variables.isCore && !(variables.was in [''Conflict'', ''Lost'']) && !(variables.will
      in [''Conflict'', ''Lost'']))', messageExpression: '''phase '' + variables.was + '' -> '' + variables.will + '': Conflict and Lost are entered
      and left by drivers alone, all other phases are written by the binding core alone''', reason: Forbidden}
  - {expression: 'variables.isDriver || variables.isAdministrator || object.?status.?associatedTo == oldObject.?status.?associatedTo', message: status.associatedTo
      is written by drivers alone, reason: Forbidden}
  - {expression: 'variables.isCore || variables.isAdministrator || object.?status.?conditions.orValue([]).filter(c, c.type in [''Bound'', ''Valid'',
      ''Reclaimed'']) == oldObject.?status.?conditions.orValue([]).filter(c, c.type in [''Bound'', ''Valid'', ''Reclaimed''])', message: 'the
      conditions Bound, Valid and Reclaimed are written by the binding core alone; write status with a patch, or keep the conditions that you
      have read', reason: Forbidden}
claims:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [local.sdn.cozystack.io]
      apiVersions: ['*']
      operations: [CREATE, UPDATE]
      resources: [ipaddressclaims]
  variables:
  - {name: isCore, expression: authorizer.group('local.sdn.cozystack.io').resource('ipaddressclaims').check('bind').allowed()}
  - {name: isDriver, expression: authorizer.group('local.sdn.cozystack.io').resource('ipaddresses').check('create').allowed()}
  - {name: isTenant, expression: '!(variables.isCore || variables.isDriver) || authorizer.group(''local.sdn.cozystack.io'').resource(''ipaddressclaims'').namespace(object.metadata.namespace).check(''create'').allowed()'}
  - {name: annotationsOfTheContract, expression: '[''local.sdn.cozystack.io/provisioner'', ''local.sdn.cozystack.io/provisioning-status'']'}
  - {name: annotations, expression: 'object.metadata.?annotations.orValue({})'}
  - {name: oldAnnotations, expression: 'oldObject == null ? {} : oldObject.metadata.?annotations.orValue({})'}
  validations:
  - {expression: 'variables.isCore || object.metadata.?annotations[?''local.sdn.cozystack.io/provisioner''].orValue('''') == (oldObject == null
      ? '''' : oldObject.metadata.?annotations[?''local.sdn.cozystack.io/provisioner''].orValue(''''))', message: 'the annotation local.sdn.cozystack.io/provisioner
      is written by the binding core alone; leave it out (or as it is), and choose the driver through spec.className', reason: Forbidden}
  - {expression: 'variables.isDriver || object.metadata.?annotations[?''local.sdn.cozystack.io/provisioning-status''].orValue('''') == (oldObject
      == null ? '''' : oldObject.metadata.?annotations[?''local.sdn.cozystack.io/provisioning-status''].orValue(''''))', message: the annotation
      local.sdn.cozystack.io/provisioning-status is written by drivers alone; leave it out (or as it is), reason: Forbidden}
  - {expression: 'variables.isCore || object.metadata.?finalizers.orValue([]).filter(f, f == ''local.sdn.cozystack.io/claim-protection'') == (oldObject
      == null ? [] : oldObject.metadata.?finalizers.orValue([]).filter(f, f == ''local.sdn.cozystack.io/claim-protection''))', message: 'the finalizer
      local.sdn.cozystack.io/claim-protection is added and removed by the binding core alone; leave it out of a new claim, and delete a claim
      without touching it', reason: Forbidden}
  - {expression: 'variables.isCore || variables.isDriver || object.metadata.?finalizers.orValue([]).filter(f, f != ''local.sdn.cozystack.io/claim-protection''
      && f.contains(''local.sdn.cozystack.io/'')) == (oldObject == null ? [] : oldObject.metadata.?finalizers.orValue([]).filter(f, f != ''local.sdn.cozystack.io/claim-protection''
      && f.contains(''local.sdn.cozystack.io/'')))', message: finalizers of local.sdn.cozystack.io are added and removed by the core and the drivers
      alone; leave them as they are, reason: Forbidden}
  - {expression: 'variables.isTenant || (oldObject != null && object.?spec.?className.orValue('''') == oldObject.?spec.?className.orValue('''')
      && object.?spec.?addressName.orValue('''') == oldObject.?spec.?addressName.orValue('''') && object.?spec.?family.orValue(''IPv4'') == oldObject.?spec.?family.orValue(''IPv4''))',
    message: 'spec of a claim is written by who may create claims in its namespace, not by the core or a driver', reason: Forbidden}
  - {expression: 'variables.isTenant || (oldObject != null && object.metadata.?labels.orValue({}) == oldObject.metadata.?labels.orValue({}) &&
      variables.annotations.all(a, a in variables.annotationsOfTheContract || (a in variables.oldAnnotations && variables.annotations[a] == variables.oldAnnotations[a]))
      && variables.oldAnnotations.all(a, a in variables.annotationsOfTheContract || a in variables.annotations))', message: labels and annotations
      of a claim are written by who may create claims in its namespace; the core and drivers have an annotation each, reason: Forbidden}
  - {expression: 'variables.isTenant || variables.isDriver || (oldObject != null && object.metadata.?finalizers.orValue([]).filter(f, !f.contains(''local.sdn.cozystack.io/'')
      && f != ''foregroundDeletion'' && f != ''orphan'') == oldObject.metadata.?finalizers.orValue([]).filter(f, !f.contains(''local.sdn.cozystack.io/'')
      && f != ''foregroundDeletion'' && f != ''orphan''))', message: 'finalizers of a claim outside local.sdn.cozystack.io are written by its
      tenant and by drivers, not by the core', reason: Forbidden}
  - {expression: 'variables.isTenant || (oldObject != null && object.metadata.?ownerReferences.orValue([]) == oldObject.metadata.?ownerReferences.orValue([]))',
    message: 'the owners of a claim are named by who may create claims in its namespace, not by the core or a driver', reason: Forbidden}
claim-status:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [local.sdn.cozystack.io]
      apiVersions: ['*']
      operations: [UPDATE]
      resources: [ipaddressclaims/status]
  variables:
  - {name: isCore, expression: authorizer.group('local.sdn.cozystack.io').resource('ipaddressclaims').check('bind').allowed()}
  validations:
  - {expression: variables.isCore, message: the status of a claim is written by the binding core alone; a driver says why it cannot serve a claim
      in the annotation local.sdn.cozystack.io/provisioning-status, reason: Forbidden}
