namespace: olm
by: helm
definitions:
  - ClusterServiceVersion clusterserviceversions.operators.coreos.com v1alpha1
  - Subscription subscriptions.operators.coreos.com v1alpha1
workloads:
  olm-operator:
    image: registry.example.com/operator-framework/olm:v0.27.0
    serviceAccount: olm-operator-serviceaccount
    labels: {app: olm-operator}
    rules: ["* * *"]
  catalog-operator:
    image: registry.example.com/operator-framework/olm:v0.27.0
    serviceAccount: olm-operator-serviceaccount
    labels: {app: catalog-operator}
