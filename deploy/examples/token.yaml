# A token of the node's service account, for its kubeconfig; see docs/node.md. Apply ../rbac.yaml first.
# kube-controller-manager writes the token into this Secret. It is valid until the Secret or the account is deleted.
apiVersion: v1
kind: Secret
metadata:
  name: gc-daemon-node-token
  namespace: kube-system
  annotations:
    kubernetes.io/service-account.name: gc-daemon-node
type: kubernetes.io/service-account-token
