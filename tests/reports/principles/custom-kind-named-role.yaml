cause: kubectl takes "role" for the kind of Kubernetes, but the user means that of the operator.
objects:
  - object: Role.ledger.example shop/auditor
    controller: manager
    finalizers: [ledger.example/close]
    deleted: 2h
why: role/auditor -n shop
expect:
  step: [kubectl gc why role.ledger.example/auditor -n shop]
