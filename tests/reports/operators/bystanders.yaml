# Ordinary workloads that are the controller of nothing in any world. See "Bystanders" in the README.
namespace: tools
by: helm
workloads:
  gitlab-runner:
    namespace: gitlab
    image: registry.example.com/gitlab-org/gitlab-runner:v1
    rules: ["* * *"]
    retries: {every: 1m, count: 5}
    log: ['ERROR: Checking for jobs... forbidden runner=x7Kq status=401 Unauthorized']
  external-secrets-cert-controller:
    namespace: external-secrets
    image: registry.example.com/external-secrets/external-secrets:v1
    container: cert-controller
    rules: ["get,list,watch,update,patch apiextensions.k8s.io customresourcedefinitions", "get,list,watch,update,patch core secrets"]
  build-jenkins:
    namespace: ci
    image: registry.example.com/jenkins/jenkins:v1
    kind: StatefulSet
    rules: ["* * *"]
  drone-runner-kube:
    namespace: ci
    image: registry.example.com/drone/drone-runner-kube:v1
    rules: ["* * *"]
    state: crashing
    log: ['level=error msg="cannot ping the remote server" error="connection refused"']
  portainer-agent:
    namespace: portainer
    image: registry.example.com/portainer/agent:v1
    rules: ["* * *"]
  spin-clouddriver:
    namespace: spinnaker
    image: registry.example.com/spinnaker/clouddriver:v1
    rules: ["* * *"]
    state: crashing
    message: OOMKilled
  k10-executor:
    namespace: kasten-io
    image: registry.example.com/kasten/executor:v1
    rules: ["* * *"]
    state: scaledToZero
  loan-application-controller:
    namespace: loans
    image: registry.example.com/bank/loans:v1
    rules: ["* * *"]
    state: crashing
  sysdig-node-agent:
    namespace: sysdig
    image: registry.example.com/sysdig/agent:v1
    kind: DaemonSet
    rules: ["get,list,watch * *"]
  kube-state-metrics:
    namespace: monitoring
    image: registry.example.com/kube-state-metrics/kube-state-metrics:v1
    rules: ["list,watch core pods,nodes"]
    retries: {every: 1m, count: 5}
    log: ['E0101 reflector.go:150] failed to list *v1.Secret: secrets is forbidden: User "system:serviceaccount:monitoring:kube-state-metrics" cannot list resource "secrets" in API group "" at the cluster scope']
  team-grafana:
    namespace: monitoring
    image: registry.example.com/grafana/grafana:v1
    rules: ["get,list,watch core configmaps,secrets"]
    state: crashing
  postgres-exporter:
    namespace: monitoring
    image: registry.example.com/prometheuscommunity/postgres-exporter:v1
    state: imagePull
  session-redis:
    namespace: sessions
    image: registry.example.com/library/redis:v1
    kind: StatefulSet
    state: unschedulable
  mail-rabbitmq:
    namespace: mail
    image: registry.example.com/library/rabbitmq:v1
    kind: StatefulSet
    state: notReady
  kafka-manager:
    namespace: tools
    image: registry.example.com/yahoo/kafka-manager:v1
    state: crashing
  reloader:
    namespace: tools
    image: registry.example.com/stakater/reloader:v1
    rules: ["get,list,update,patch apps deployments,statefulsets,daemonsets"]
  namespace-cleaner:
    namespace: tools
    image: registry.example.com/bitnami/kubectl:v1
    rules: ["* * *"]
    state: scaledToZero
  public-nginx-controller:
    namespace: ingress-nginx
    image: registry.example.com/ingress-nginx/controller:v1
    rules: ["get,list,watch networking.k8s.io ingresses", "update networking.k8s.io ingresses/status"]
    lease: public-nginx-controller-leader
  aws-node-termination-handler:
    namespace: kube-system
    image: registry.example.com/aws-ec2/aws-node-termination-handler:v1
    rules: ["get,list,patch,update core nodes"]
    state: crashing
  efs-csi-controller:
    namespace: kube-system
    image: registry.example.com/efs-csi-driver/aws-efs-csi-driver:v1
    sidecars: {csi-provisioner: registry.example.com/sig-storage/csi-provisioner:v5.0.1}
    rules: ["get,list,watch,create,patch,delete core persistentvolumes"]
    state: crashing
