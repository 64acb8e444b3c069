# Definitions whose finalizers the table knows.
namespace: ack-system
by: helm
definitions:
  - Bucket buckets.s3.services.k8s.aws v1alpha1
  - Database databases.postgresql.cnpg.io v1
workloads:
  ack-s3-controller:
    image: registry.example.com/aws-controllers-k8s/s3-controller:1.0.14
    container: controller
    rules: ["get,list,watch,update,patch s3.services.k8s.aws buckets,buckets/status"]
