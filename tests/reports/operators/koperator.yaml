# Not in the table of finalizers.
namespace: kafka
by: helm
definitions:
  - KafkaCluster kafkaclusters.kafka.banzaicloud.io v1beta1
  - KafkaTopic kafkatopics.kafka.banzaicloud.io v1alpha1
  - KafkaUser kafkausers.kafka.banzaicloud.io v1alpha1
workloads:
  kafka-operator-operator:
    image: registry.example.com/banzaicloud/kafka-operator:v0.25.1
    container: manager
    serviceAccount: kafka-operator
    sidecars: {kube-rbac-proxy: "registry.example.com/brancz/kube-rbac-proxy:v0.13.0"}
    labels: {app.kubernetes.io/name: kafka-operator, app.kubernetes.io/component: operator}
    rules:
      - get,list,watch,create,update,patch,delete kafka.banzaicloud.io kafkaclusters,kafkatopics,kafkausers,kafkausers/status,kafkaclusters/status,kafkatopics/status
    lease: controller-leader-election-helper
