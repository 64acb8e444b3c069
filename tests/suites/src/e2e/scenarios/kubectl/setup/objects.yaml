{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: depot}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: pod}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: attic}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: bulk}}
---
# Each namespace that a row can end up in has a ConfigMap `a`.
{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: default}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: pod}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: depot, labels: {app: web}}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: shop, labels: {app: web, tier: front}}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: b, namespace: shop, labels: {app: web}}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: c, namespace: shop, labels: {app: db}}}
---
{apiVersion: v1, kind: Secret, metadata: {name: a, namespace: shop}}
---
apiVersion: v1
kind: Secret
metadata: {name: held, namespace: attic, labels: {state: held}, finalizers: [example.com/hold]}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop, labels: {app: web}}
spec: {clusterIP: None}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop, labels: {app: web}}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: web}]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: "shop:reader", labels: {app: web}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: reader}
rules:
  - {apiGroups: [""], resources: [configmaps], verbs: [get, list, delete]}
  # A preview fails if it cannot see the disks.
  - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: reader, namespace: shop}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: reader}
subjects: [{kind: User, name: reader}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: staff}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
subjects: [{kind: Group, name: staff}, {kind: User, name: bob}]
