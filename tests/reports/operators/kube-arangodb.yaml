namespace: graphs
definitions:
  - ArangoDeployment arangodeployments.database.arangodb.com v1alpha
workloads:
  arango-deployment-operator:
    image: registry.example.com/arangodb/kube-arangodb:0.1.0
    container: operator
    program: arangodb_operator
    labels: {app: arango-deployment-operator}
    args: [--operator.deployment]
    env: {MY_POD_NAMESPACE: graphs}
    rulesIn: [graphs]
    rules:
      - "* database.arangodb.com arangodeployments"
      - "* core pods,services,endpoints,persistentvolumeclaims,events,secrets"
