# The cluster operator. The topic operator is a part of each Kafka cluster.
namespace: strimzi
by: helm
definitions:
  - Kafka kafkas.kafka.strimzi.io v1beta2
  - KafkaTopic kafkatopics.kafka.strimzi.io v1beta2
workloads:
  strimzi-cluster-operator:
    image: registry.example.com/strimzi/operator:0.45.0
    labels: {name: strimzi-cluster-operator, strimzi.io/kind: cluster-operator}
    env: {STRIMZI_NAMESPACE: "*"}
    rules:
      - get,list,watch,create,patch,update kafka.strimzi.io kafkas,kafkas/status
      # It has these permissions only to grant them to topic operators.
      - get,list,watch,create,patch,update,delete kafka.strimzi.io kafkatopics,kafkatopics/status
      - get,list,watch,create,delete,patch,update apps deployments
    lease: strimzi-cluster-operator
    holder: $(pod)
