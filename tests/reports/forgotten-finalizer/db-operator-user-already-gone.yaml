# not in the table
url: https://github.com/db-operator/db-operator/issues/352
cause: >-
  The Database and its DbUser were deleted at the same time. The DbUser is gone, but its finalizer has stayed on the Database,
  and the operator takes that for a user. Remove this one finalizer; the operator then drops the database.
operators:
  db-operator:
    workloads:
      db-operator:
        retries: {every: 1m, count: 30}
        log:
          - "$(ago 40s)\tERROR\tan error occurred during the reconciliation\t{\"controller\": \"database\", \"controllerGroup\": \"kinda.rocks\", \"controllerKind\": \"Database\", \"Database\": {\"name\":\"ledger\",\"namespace\":\"accounts\"}, \"namespace\": \"accounts\", \"name\": \"ledger\", \"error\": \"database can't be removed, while there are DbUser referencing it\"}"
objects:
  - object: Database.kinda.rocks accounts/ledger
    controller: manager
    finalizers: [db.ledger, dbuser.bookkeeper]
    deleted: 2h
    written: 2h
    spec: {instance: shared-postgres, secretName: ledger-credentials, deletionProtected: false}
    status: {status: false, engine: postgres, database: accounts-ledger, user: accounts-ledger}
    events:
      - {reason: Reconcile error, message: "database can't be removed, while there are DbUser referencing it", from: database-controller, first: 2h, last: 1m, count: 120}
why: database.kinda.rocks/ledger -n accounts
expect:
  outlook: [Stuck]
  cause: [dbuser.bookkeeper, [DbUser referencing it, bookkeeper ... gone, bookkeeper ... not exist, bookkeeper ... no longer]]
  step: [[kubectl gc release ... dbuser.bookkeeper, remove the finalizer dbuser.bookkeeper, remove only ... dbuser.bookkeeper]]
  never: [needs no action, kubectl delete dbuser, kubectl logs ... argocd, kubectl logs ... ext-postgres-operator]
