# One token for all nodes, for tools that can only apply manifests. Otherwise use ../node-token.yaml; see docs/node.md.
# Apply ../rbac.yaml first. kube-controller-manager writes the token into this Secret.
#
# To revoke it, delete this whole file, which revokes all tokens of the account. Do not delete only the Secret:
# Kubernetes derives the token from the Secret's name and the account's UID, so applying it again would revive the token.
#
# The account comes first, because kube-controller-manager deletes a Secret whose account does not exist.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: gc-daemon-node
  namespace: kube-system
---
apiVersion: v1
kind: Secret
metadata:
  name: gc-daemon-node-token
  namespace: kube-system
  annotations:
    kubernetes.io/service-account.name: gc-daemon-node
type: kubernetes.io/service-account-token
