# Made by `ipledger policies`; tests/run lint compares it.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: addresses
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups:
      - local.sdn.cozystack.io
      apiVersions:
      - "*"
      operations:
      - CREATE
      - UPDATE
      resources:
      - ipaddresses
  validations:
  - expression: >-
      variables.isCore || variables.isDriver || variables.isAdministrator ||
      variables.isGarbageCollection
    message: >-
      addresses are written by drivers, the binding core and administrators alone;
      ask for one with an IPAddressClaim
    reason: Forbidden
  - expression: >-
      oldObject != null || variables.isAdministrator || (variables.isDriver &&
      !variables.isCore)
    message: "the binding core creates no addresses: drivers and administrators do"
    reason: Forbidden
  - expression: >-
      oldObject == null || variables.isCore || variables.isAdministrator ||
      (object.spec.?claimRef.hasValue() == oldObject.spec.?claimRef.hasValue() &&
      object.spec.?claimRef.?namespace.orValue('') == oldObject.spec.?claimRef.?namespace.orValue('')
      && object.spec.?claimRef.?name.orValue('') ==
      oldObject.spec.?claimRef.?name.orValue('') && object.spec.?claimRef.?uid.orValue('') ==
      oldObject.spec.?claimRef.?uid.orValue(''))
    message: >-
      spec.claimRef of an existing address is written by the binding core alone (an
      administrator may clear it); a driver sets it when it creates the address
    reason: Forbidden
  - expression: >-
      variables.holder == '' || (variables.isCore && !variables.isAdministrator) ||
      (object.spec.?claimRef.?namespace.orValue('') == oldObject.spec.claimRef.namespace
      && object.spec.?claimRef.?name.orValue('') == oldObject.spec.claimRef.name &&
      object.spec.?claimRef.?uid.orValue('') == variables.holder &&
      (!variables.isAdministrator ||
      object.metadata.?annotations[?'local.sdn.cozystack.io/parked-for'].orValue('') != variables.holder ||
      oldObject.metadata.?annotations[?'local.sdn.cozystack.io/parked-for'].orValue('') == variables.holder)) ||
      (object.metadata.?annotations[?'local.sdn.cozystack.io/take-from'].orValue('') == variables.holder &&
      oldObject.metadata.?annotations[?'local.sdn.cozystack.io/take-from'].orValue('') !=
      variables.holder)
    messageExpression: "'claim ' + oldObject.spec.claimRef.namespace + '/' + oldObject.spec.claimRef.name + ' holds this address, and this change would take it away; delete the claim to release it, or say that you mean it with the annotation local.sdn.cozystack.io/take-from: ' + variables.holder + ' in the same write'"
    reason: Forbidden
  - expression: >-
      oldObject == null || variables.isAdministrator || (object.spec.address ==
      oldObject.spec.address && object.spec.?inUseBy.orValue('') ==
      oldObject.spec.?inUseBy.orValue('') && object.spec.?className == oldObject.spec.?className &&
      object.spec.?reclaimPolicy.orValue('Retain') ==
      oldObject.spec.?reclaimPolicy.orValue('Retain') && object.spec.?source == oldObject.spec.?source)
    message: >-
      only an administrator changes what an existing address says of itself
      (spec.className, spec.reclaimPolicy, spec.inUseBy)
    reason: Forbidden
  - expression: "variables.isCore || variables.isAdministrator || (object.metadata.?annotations[?'local.sdn.cozystack.io/bound-by-core'].orValue('') == (oldObject == null ? '' : oldObject.metadata.?annotations[?'local.sdn.cozystack.io/bound-by-core'].orValue('')) && object.metadata.?annotations[?'local.sdn.cozystack.io/parked-for'].orValue('') == (oldObject == null ? '' : oldObject.metadata.?annotations[?'local.sdn.cozystack.io/parked-for'].orValue('')))"
    message: >-
      the annotations local.sdn.cozystack.io/bound-by-core and
      local.sdn.cozystack.io/parked-for are written by the binding core alone (an administrator may let a
      parked address serve)
    reason: Forbidden
  - expression: "variables.isCore || variables.isAdministrator || object.metadata.?finalizers.orValue([]).filter(f, f == 'local.sdn.cozystack.io/address-protection') == (oldObject == null ? [] : oldObject.metadata.?finalizers.orValue([]).filter(f, f == 'local.sdn.cozystack.io/address-protection'))"
    message: >-
      the finalizer local.sdn.cozystack.io/address-protection is added and removed by
      the binding core alone
    reason: Forbidden
  - expression: "variables.isDriver || variables.isAdministrator || object.metadata.?finalizers.orValue([]).filter(f, f != 'local.sdn.cozystack.io/address-protection' && f != 'foregroundDeletion' && f != 'orphan') == (oldObject == null ? [] : oldObject.metadata.?finalizers.orValue([]).filter(f, f != 'local.sdn.cozystack.io/address-protection' && f != 'foregroundDeletion' && f != 'orphan'))"
    message: finalizers of drivers are added and removed by drivers alone
    reason: Forbidden
  - expression: "variables.isAdministrator || object.metadata.?annotations[?'local.sdn.cozystack.io/reserved'].orValue('') == (oldObject == null ? '' : oldObject.metadata.?annotations[?'local.sdn.cozystack.io/reserved'].orValue(''))"
    message: >-
      the annotation local.sdn.cozystack.io/reserved is written by administrators
      alone; leave it as it is
    reason: Forbidden
  - expression: >-
      oldObject == null || variables.isAdministrator || !(variables.isCore ||
      variables.isDriver) || object.metadata.?ownerReferences.orValue([]) ==
      oldObject.metadata.?ownerReferences.orValue([])
    message: >-
      the owners of an existing address are not changed by the core or a driver; a
      driver names them when it creates the address
    reason: Forbidden
  variables:
  - expression: >-
      authorizer.group('local.sdn.cozystack.io').resource('ipaddressclaims').check('bind').allowed()
    name: isCore
  - expression: >-
      authorizer.group('local.sdn.cozystack.io').resource('ipaddresses').check('create').allowed()
    name: isDriver
  - expression: >-
      authorizer.group('local.sdn.cozystack.io').resource('ipaddresses').check('administer').allowed()
    name: isAdministrator
  - expression: >-
      object.metadata.?ownerReferences.orValue([]).all(o, oldObject != null &&
      oldObject.metadata.?ownerReferences.orValue([]).exists(was, was.uid == o.uid))
    name: addsNoOwner
  - expression: >-
      oldObject != null && variables.addsNoOwner && object.spec == oldObject.spec &&
      object.metadata.?labels.orValue({}) == oldObject.metadata.?labels.orValue({}) &&
      object.metadata.?annotations.orValue({}) ==
      oldObject.metadata.?annotations.orValue({}) && object.metadata.?finalizers.orValue([]).filter(f, f !=
      'foregroundDeletion' && f != 'orphan') == oldObject.metadata.?finalizers.orValue([]).filter(f, f
      != 'foregroundDeletion' && f != 'orphan')
    name: isGarbageCollection
  - expression: "oldObject == null || oldObject.?status.?phase.orValue('') == 'Released' || oldObject.?status.?conditions.orValue([]).exists(c, c.type == 'Reclaimed' && c.status == 'True') ? '' : oldObject.spec.?claimRef.?uid.orValue('')"
    name: holder
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: address-status
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups:
      - local.sdn.cozystack.io
      apiVersions:
      - "*"
      operations:
      - UPDATE
      resources:
      - ipaddresses/status
  validations:
  - expression: variables.isCore || variables.isDriver || variables.isAdministrator
    message: the status of an address is written by drivers and the binding core alone
    reason: Forbidden
  - expression: >-
      variables.was == variables.will || variables.isAdministrator ||
      (variables.isDriver && (variables.was in ['Conflict', 'Lost'] || variables.will in ['Conflict',
      'Lost'])) || (variables.isCore && !(variables.was in ['Conflict', 'Lost']) &&
      !(variables.will in ['Conflict', 'Lost']))
    messageExpression: "'phase ' + variables.was + ' -> ' + variables.will + ': Conflict and Lost are entered and left by drivers alone, all other phases are written by the binding core alone'"
    reason: Forbidden
  - expression: >-
      variables.isDriver || variables.isAdministrator || object.?status.?associatedTo
      == oldObject.?status.?associatedTo
    message: status.associatedTo is written by drivers alone
    reason: Forbidden
  - expression: >-
      variables.isCore || variables.isAdministrator ||
      object.?status.?conditions.orValue([]).filter(c, c.type in ['Bound', 'Valid', 'Reclaimed']) ==
      oldObject.?status.?conditions.orValue([]).filter(c, c.type in ['Bound', 'Valid', 'Reclaimed'])
    message: >-
      the conditions Bound, Valid and Reclaimed are written by the binding core
      alone; write status with a patch, or keep the conditions that you have read
    reason: Forbidden
  variables:
  - expression: >-
      authorizer.group('local.sdn.cozystack.io').resource('ipaddressclaims').check('bind').allowed()
    name: isCore
  - expression: >-
      authorizer.group('local.sdn.cozystack.io').resource('ipaddresses').check('create').allowed()
    name: isDriver
  - expression: >-
      authorizer.group('local.sdn.cozystack.io').resource('ipaddresses').check('administer').allowed()
    name: isAdministrator
  - expression: oldObject.?status.?phase.orValue('')
    name: was
  - expression: object.?status.?phase.orValue('')
    name: will
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: claims
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups:
      - local.sdn.cozystack.io
      apiVersions:
      - "*"
      operations:
      - CREATE
      - UPDATE
      resources:
      - ipaddressclaims
  validations:
  - expression: "variables.isCore || object.metadata.?annotations[?'local.sdn.cozystack.io/provisioner'].orValue('') == (oldObject == null ? '' : oldObject.metadata.?annotations[?'local.sdn.cozystack.io/provisioner'].orValue(''))"
    message: >-
      the annotation local.sdn.cozystack.io/provisioner is written by the binding
      core alone; leave it out (or as it is), and choose the driver through spec.className
    reason: Forbidden
  - expression: "variables.isDriver || object.metadata.?annotations[?'local.sdn.cozystack.io/provisioning-status'].orValue('') == (oldObject == null ? '' : oldObject.metadata.?annotations[?'local.sdn.cozystack.io/provisioning-status'].orValue(''))"
    message: >-
      the annotation local.sdn.cozystack.io/provisioning-status is written by drivers
      alone; leave it out (or as it is)
    reason: Forbidden
  - expression: "variables.isCore || object.metadata.?finalizers.orValue([]).filter(f, f == 'local.sdn.cozystack.io/claim-protection') == (oldObject == null ? [] : oldObject.metadata.?finalizers.orValue([]).filter(f, f == 'local.sdn.cozystack.io/claim-protection'))"
    message: >-
      the finalizer local.sdn.cozystack.io/claim-protection is added and removed by
      the binding core alone; leave it out of a new claim, and delete a claim without
      touching it
    reason: Forbidden
  - expression: "variables.isCore || variables.isDriver || object.metadata.?finalizers.orValue([]).filter(f, f != 'local.sdn.cozystack.io/claim-protection' && f.contains('local.sdn.cozystack.io/')) == (oldObject == null ? [] : oldObject.metadata.?finalizers.orValue([]).filter(f, f != 'local.sdn.cozystack.io/claim-protection' && f.contains('local.sdn.cozystack.io/')))"
    message: >-
      finalizers of local.sdn.cozystack.io are added and removed by the core and the
      drivers alone; leave them as they are
    reason: Forbidden
  - expression: >-
      variables.isTenant || (oldObject != null && object.?spec.?className.orValue('')
      == oldObject.?spec.?className.orValue('') &&
      object.?spec.?addressName.orValue('') == oldObject.?spec.?addressName.orValue('') &&
      object.?spec.?family.orValue('IPv4') == oldObject.?spec.?family.orValue('IPv4'))
    message: >-
      spec of a claim is written by who may create claims in its namespace, not by
      the core or a driver
    reason: Forbidden
  - expression: >-
      variables.isTenant || (oldObject != null && object.metadata.?labels.orValue({})
      == oldObject.metadata.?labels.orValue({}) && variables.annotations.all(a, a in
      ['local.sdn.cozystack.io/provisioner',
      'local.sdn.cozystack.io/provisioning-status'] || (a in variables.oldAnnotations && variables.annotations[a] ==
      variables.oldAnnotations[a])) && variables.oldAnnotations.all(a, a in
      ['local.sdn.cozystack.io/provisioner', 'local.sdn.cozystack.io/provisioning-status'] || a in
      variables.annotations))
    message: >-
      labels and annotations of a claim are written by who may create claims in its
      namespace; the core and drivers have an annotation each
    reason: Forbidden
  - expression: >-
      variables.isTenant || variables.isDriver || (oldObject != null &&
      object.metadata.?finalizers.orValue([]).filter(f, !f.contains('local.sdn.cozystack.io/') && f
      != 'foregroundDeletion' && f != 'orphan') ==
      oldObject.metadata.?finalizers.orValue([]).filter(f, !f.contains('local.sdn.cozystack.io/') && f !=
      'foregroundDeletion' && f != 'orphan'))
    message: >-
      finalizers of a claim outside local.sdn.cozystack.io are written by its tenant
      and by drivers, not by the core
    reason: Forbidden
  - expression: >-
      variables.isTenant || (oldObject != null &&
      object.metadata.?ownerReferences.orValue([]) == oldObject.metadata.?ownerReferences.orValue([]))
    message: >-
      the owners of a claim are named by who may create claims in its namespace, not
      by the core or a driver
    reason: Forbidden
  variables:
  - expression: >-
      authorizer.group('local.sdn.cozystack.io').resource('ipaddressclaims').check('bind').allowed()
    name: isCore
  - expression: >-
      authorizer.group('local.sdn.cozystack.io').resource('ipaddresses').check('create').allowed()
    name: isDriver
  - expression: "!(variables.isCore || variables.isDriver) || authorizer.group('local.sdn.cozystack.io').resource('ipaddressclaims').namespace(object.metadata.namespace).check('create').allowed()"
    name: isTenant
  - expression: object.metadata.?annotations.orValue({})
    name: annotations
  - expression: "oldObject == null ? {} : oldObject.metadata.?annotations.orValue({})"
    name: oldAnnotations
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: claim-status
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups:
      - local.sdn.cozystack.io
      apiVersions:
      - "*"
      operations:
      - UPDATE
      resources:
      - ipaddressclaims/status
  validations:
  - expression: variables.isCore
    message: >-
      the status of a claim is written by the binding core alone; a driver says why
      it cannot serve a claim in the annotation
      local.sdn.cozystack.io/provisioning-status
    reason: Forbidden
  variables:
  - expression: >-
      authorizer.group('local.sdn.cozystack.io').resource('ipaddressclaims').check('bind').allowed()
    name: isCore
