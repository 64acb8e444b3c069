# The account of a gc-daemon that runs on a node, with the permissions that it needs; see docs/node.md. The end-to-end
# tests run gc-daemon with exactly these.
#
#   kubectl apply -f deploy/rbac.yaml
#
# The chart and deployment.yaml have accounts with other names, so that installing or removing them does not affect it.
#
# Discovery (/api, /apis) and /version need no rule here: the roles system:discovery and system:public-info-viewer allow
# them for every authenticated user.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: gc-daemon-node
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: gc-daemon-node
rules:
# gc-daemon lists and watches every resource, including custom resources that are installed later. It reads and deletes
# objects, and removes owner references and finalizers. "*" includes "*/finalizers", which the admission plugin
# OwnerReferencesPermissionEnforcement requires. With --controllers=namespace-controller, gc-daemon also updates
# "namespaces/status" and "namespaces/finalize", which "*" includes, too.
- apiGroups: ["*"]
  resources: ["*"]
  verbs: ["get", "list", "watch", "patch", "update", "delete"]
# Warning events, for example about invalid owner references.
- apiGroups: ["", "events.k8s.io"]
  resources: ["events"]
  verbs: ["create", "patch"]
# With --secure-port, gc-daemon asks the API server who may read its pages. The role system:auth-delegator has the same
# rules.
- apiGroups: ["authentication.k8s.io"]
  resources: ["tokenreviews"]
  verbs: ["create"]
- apiGroups: ["authorization.k8s.io"]
  resources: ["subjectaccessreviews"]
  verbs: ["create"]
---
# The Leases of the leader election and of the orphan record. The ClusterRole allows everything but their creation.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: gc-daemon-node
  namespace: kube-system
rules:
- apiGroups: ["coordination.k8s.io"]
  resources: ["leases"]
  verbs: ["create"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: gc-daemon-node
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: gc-daemon-node
subjects:
- kind: ServiceAccount
  name: gc-daemon-node
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: gc-daemon-node
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: gc-daemon-node
subjects:
- kind: ServiceAccount
  name: gc-daemon-node
  namespace: kube-system
