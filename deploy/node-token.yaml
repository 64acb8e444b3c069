# A new token for one node's kubeconfig; see docs/node.md. Apply rbac.yaml first, and use `kubectl create` for this file.
# kube-controller-manager writes the token into the Secret. It is valid until the Secret or the account is deleted.
apiVersion: v1
kind: Secret
metadata:
  # Kubernetes derives the token from the Secret's name, so a Secret with an earlier name would revive a revoked token.
  generateName: gc-daemon-node-token-
  namespace: kube-system
  annotations:
    kubernetes.io/service-account.name: gc-daemon-node
type: kubernetes.io/service-account-token
