cause: An admission policy refuses every update of the Account, so its binding has to change first.
objects:
  - object: Account shop/alice
    controller: manager
    finalizers: [ledger.example/close]
    deleted: 2h
  - object: ValidatingAdmissionPolicy frozen
    spec:
      matchConstraints:
        resourceRules: [{apiGroups: [ledger.example], apiVersions: ["*"], operations: [UPDATE], resources: [accounts]}]
      validations: [{expression: "false", message: accounts are frozen, reason: Forbidden}]
  - object: ValidatingAdmissionPolicyBinding frozen-accounts
    spec: {policyName: frozen, validationActions: [Deny]}
symptom: {patch: Account shop/alice, error: accounts are frozen}
why: accounts.ledger.example/alice -n shop
expect:
  outlook: [Stuck]
  cause: [accounts are frozen]
  step: [kubectl patch validatingadmissionpolicybinding frozen-accounts]
  never: [rollout restart, kubectl gc release]
follow:
  run: [patch ... frozen-accounts]
  then:
    - {object: Account shop/alice, by: Deployment ledger-system/ledger, removes: ledger.example/close}
