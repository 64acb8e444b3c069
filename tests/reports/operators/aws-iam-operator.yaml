namespace: aws-iam-operator-system
definitions:
  - Role roles.aws-iam.redradrat.xyz v1beta1
  - PolicyAttachment policyattachments.aws-iam.redradrat.xyz v1beta1
workloads:
  aws-iam-operator-controller-manager:
    image: registry.example.com/redradrat/aws-iam-operator:v0.3.0
    container: manager
    sidecars: {kube-rbac-proxy: registry.example.com/kubebuilder/kube-rbac-proxy:v0.4.1}
    rules:
      - get,list,watch,create,update,patch,delete aws-iam.redradrat.xyz roles,policyattachments
      - get,update,patch aws-iam.redradrat.xyz roles/status,policyattachments/status
