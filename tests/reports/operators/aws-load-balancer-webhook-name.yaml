# Installs nothing. The webhooks' certificate is valid only for the Services that these files name, and a report adds this
# Service to aws-load-balancer-controller.
namespace: kube-system
uninstalled: 1d
workloads:
  aws-load-balancer-webhook-name:
    image: registry.example.com/eks/aws-load-balancer-controller:v2.10.1
    service: aws-load-balancer-webhook-service
