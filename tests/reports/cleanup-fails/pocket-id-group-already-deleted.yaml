# not in the table
url: https://github.com/aclerici38/pocket-id-operator/issues/545
cause: >-
  The group was deleted in Pocket ID before its custom resource. The operator takes the status 404 of its own deletion
  for a failure, and tries forever. Nothing is left to clean up, so remove the finalizer.
operators:
  pocket-id:
    workloads:
      pocket-id-operator:
        retries: {every: 16m, count: 8}
        log:
          - "$(ago 9m)\tINFO\tDeleting from PocketID\t{\"controller\": \"pocketidusergroup\", \"controllerGroup\": \"pocketid.internal\", \"controllerKind\": \"PocketIDUserGroup\", \"namespace\": \"sso\", \"name\": \"contractors\", \"statusID\": \"5b0e7c1a-93d4-4f62-8a17-c2e9d6f3b840\"}"
          - "$(ago 9m)\tERROR\tFailed to delete from PocketID\t{\"controller\": \"pocketidusergroup\", \"controllerGroup\": \"pocketid.internal\", \"controllerKind\": \"PocketIDUserGroup\", \"namespace\": \"sso\", \"name\": \"contractors\", \"error\": \"delete user group failed: [DELETE /api/user-groups/{id}] DeleteAPIUserGroupsID (status 404): {}\"}"
          - "$(ago 9m)\tERROR\tReconciler error\t{\"controller\": \"pocketidusergroup\", \"controllerGroup\": \"pocketid.internal\", \"controllerKind\": \"PocketIDUserGroup\", \"namespace\": \"sso\", \"name\": \"contractors\", \"error\": \"delete user group failed: [DELETE /api/user-groups/{id}] DeleteAPIUserGroupsID (status 404): {}\"}"
objects:
  - object: PocketIDInstance sso/main
    controller: manager
    spec: {appUrl: "https://id.example.com"}
    status: {conditions: [{type: Ready, status: "True", reason: Ready, lastTransitionTime: $(ago 30d)}]}
  - object: PocketIDUserGroup sso/contractors
    controller: manager
    finalizers: [pocketid.internal/user-group-finalizer]
    deleted: 5h
    spec: {friendlyName: Contractors}
    status:
      groupID: 5b0e7c1a-93d4-4f62-8a17-c2e9d6f3b840
      conditions: [{type: Ready, status: "True", reason: Reconciled, lastTransitionTime: $(ago 30d)}]
why: pocketidusergroup/contractors -n sso
expect:
  outlook: [Stuck]
  cause: [pocket-id-operator, status 404]
  step: [[kubectl gc release ... contractors, kubectl patch ... contractors, remove the finalizer]]
  never: [needs no action, start it, kubectl create clusterrole, kubectl logs ... argocd]
