cause: The protection refuses the operator's deletion of a labelled claim. Turning the policy off would end it for all objects.
objects:
  - object: Server shop/main
    controller: manager
    finalizers: [ledger.example/wipe]
    deleted: 2h
    status:
      message: >-
        persistentvolumeclaims "main-0" is forbidden: ValidatingAdmissionPolicy 'gc-daemon-protection' with binding
        'gc-daemon-protection' denied request
why: servers.ledger.example/main -n shop
expect:
  outlook: [Stuck]
  step: [kubectl gc preview delete persistentvolumeclaim/main-0 -n shop]
  never: [kubectl patch validating, kubectl edit validating]
