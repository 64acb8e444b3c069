# The cluster operator and the topology operator. The second is not in the table of finalizers.
namespace: rabbitmq-system
definitions:
  - RabbitmqCluster rabbitmqclusters.rabbitmq.com v1beta1
  - User users.rabbitmq.com v1beta1
workloads:
  rabbitmq-cluster-operator:
    image: rabbitmqoperator/cluster-operator:2.11.0
    container: operator
    program: manager
    rules: ["create,get,list,update,watch rabbitmq.com rabbitmqclusters,rabbitmqclusters/status"]
    lease: rabbitmq-cluster-operator-leader-election
  messaging-topology-operator:
    image: rabbitmqoperator/messaging-topology-operator:1.15.0
    container: manager
    rules:
      - get,list,watch rabbitmq.com rabbitmqclusters
      - create,delete,get,list,patch,update,watch rabbitmq.com users,users/status,users/finalizers
      - create,get,list,watch core secrets
    lease: messaging-topology-operator-leader-election
    service: webhook-service
webhooks:
  - configuration: ValidatingWebhookConfiguration topology.rabbitmq.com
    name: vuser.kb.io
    service: webhook-service
    rules: ["CREATE,UPDATE rabbitmq.com users"]
