# Refuses the collector's writes to an object if the label `refused` names their operation.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: refused}
spec:
  matchConstraints:
    objectSelector:
      matchExpressions: [{key: refused, operator: Exists}]
    resourceRules: [{apiGroups: ["*"], apiVersions: [v1], operations: [UPDATE, DELETE], resources: ["*"]}]
  validations:
  - expression: >-
      !request.userInfo.username.startsWith('system:serviceaccount:') ||
      !oldObject.metadata.labels.refused.contains(request.operation)
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: refused}
spec: {policyName: refused, validationActions: [Deny]}
