# An operator for databases, in the order in which Helm and Kustomize print such a bundle.
apiVersion: v1
kind: Namespace
metadata: {name: db-system}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: databases.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Database, plural: databases}
  versions:
    - name: v1
      served: true
      storage: true
      schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: db-operator, namespace: db-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: db-operator}
rules:
  - {apiGroups: [example.com], resources: [databases], verbs: [get, list, watch, patch]}
  - {apiGroups: [apiextensions.k8s.io], resources: [customresourcedefinitions], verbs: [list, watch]}
  - {apiGroups: [""], resources: [events], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: db-operator}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: db-operator}
subjects: [{kind: ServiceAccount, name: db-operator, namespace: db-system}]
---
apiVersion: v1
kind: Secret
metadata: {name: db-admin, namespace: db-system}
stringData: {password: example}
---
apiVersion: v1
kind: Service
metadata: {name: db-webhook, namespace: db-system}
# The rig has no network for Services.
spec: {type: ExternalName, externalName: localhost, selector: {app: db-operator}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: db-operator, namespace: db-system}
spec:
  selector: {matchLabels: {app: db-operator}}
  template:
    metadata: {labels: {app: db-operator}}
    spec:
      serviceAccountName: db-operator
      containers: [{name: operator, image: db-operator, envFrom: [{secretRef: {name: db-admin}}]}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: db-operator}
webhooks:
  - name: databases.example.com
    admissionReviewVersions: [v1]
    sideEffects: None
    rules: [{apiGroups: [example.com], apiVersions: [v1], resources: [databases], operations: ["*"]}]
    clientConfig: {caBundle: CA_BUNDLE, service: {namespace: db-system, name: db-webhook, port: PORT}}
