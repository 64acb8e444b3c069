namespace: pulsar
by: helm
labels: {app.kubernetes.io/instance: pulsar-resources-operator}
definitions:
  - PulsarTopic pulsartopics.resource.streamnative.io v1alpha1
workloads:
  pulsar-resources-operator:
    image: streamnative/pulsar-resources-operator:v0.3.1
    container: manager
    rules: ["create,delete,get,list,patch,update,watch resource.streamnative.io pulsartopics,pulsartopics/status,pulsarconnections"]
    lease: feaa54b6.streamnative.io
