# A token of gc-daemon's service account, for a kubeconfig on a node; see docs/deploy.md. Apply ../rbac.yaml first.
# kube-controller-manager writes the token into this Secret. It is valid until the Secret or the account is deleted.
apiVersion: v1
kind: Secret
metadata:
  name: gc-daemon-token
  namespace: kube-system
  annotations:
    kubernetes.io/service-account.name: gc-daemon
type: kubernetes.io/service-account-token
