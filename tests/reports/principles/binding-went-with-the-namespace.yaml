cause: The operator runs, but its RoleBinding was deleted with the namespace. Its name does not say that it is an operator.
operators:
  ledger:
    workloads:
      ledger: {rulesIn: [], rules: []}
objects:
  - object: ClusterRole ledger-manager
    rules: [{apiGroups: [ledger.example], resources: [accounts, accounts/status], verbs: [get, list, watch, update, patch]}]
  - object: Account tenant/alice
    controller: manager
    finalizers: [ledger.example/close]
    deleted: 2h
  - object: Namespace tenant
    deleted: 2h
why: namespace/tenant
expect:
  outlook: [Stuck]
  cause: [ledger ... lacks the permission]
  step: [kubectl create clusterrolebinding ... ledger-manager]
  never: [seems to be gone, install ... again, kubectl create rolebinding]
follow:
  run: [create clusterrolebinding]
  then:
    - {object: Account tenant/alice, by: Deployment ledger-system/ledger, removes: ledger.example/close}
