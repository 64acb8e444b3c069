url: https://github.com/Azure/azure-service-operator/issues/1267
cause: >-
  The spec names a resource group that the operator may not read. Correct that, or remove the finalizer.
objects:
  - object: MySQLUser monitoring/grafana
    controller: manager
    finalizers: [azure.microsoft.com/finalizer]
    deleted: 50m
    spec: {resourceGroup: sample-group}
    events:
      - {reason: FailedDelete, message: 'Failed to delete resource: StatusCode=403 Code="AuthorizationFailed" scope /resourceGroups/sample-group', from: MySQLUser-controller, first: 50m, last: 4m, count: 20}
why: mysqluser/grafana -n monitoring
expect:
  outlook: [Stuck]
  cause: [azureoperator-controller-manager, AuthorizationFailed]
  step: [kubectl gc release ... grafana]
  never: [needs no action, kubectl create role, deployment.apps/team-grafana]
