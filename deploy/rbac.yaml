# The permissions that gc-daemon needs. The end-to-end tests run it with exactly these.
#
#   kubectl apply -f deploy/rbac.yaml
#
# Discovery (/api, /apis) and /version need no rule here: the roles system:discovery and system:public-info-viewer allow
# them for every authenticated user.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: gc-daemon
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: gc-daemon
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
# For those who may read the metrics. docs/operating.md has an example.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: gc-daemon-metrics-reader
rules:
- nonResourceURLs: ["/metrics"]
  verbs: ["get"]
---
# The Leases of the leader election and of the orphan record. The ClusterRole allows everything but their creation.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: gc-daemon
  namespace: kube-system
rules:
- apiGroups: ["coordination.k8s.io"]
  resources: ["leases"]
  verbs: ["create"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: gc-daemon
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: gc-daemon
subjects:
- kind: ServiceAccount
  name: gc-daemon
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: gc-daemon
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: gc-daemon
subjects:
- kind: ServiceAccount
  name: gc-daemon
  namespace: kube-system
