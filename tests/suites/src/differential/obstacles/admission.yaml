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
---
# Refuses each of its patches with 403. The status 422 of the policy above can also mean a failed precondition.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: forbidden}
spec:
  matchConstraints:
    objectSelector:
      matchExpressions: [{key: forbidden, operator: Exists}]
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [pods]}]
  validations:
  - expression: "!request.userInfo.username.startsWith('system:serviceaccount:')"
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: forbidden}
spec: {policyName: forbidden, validationActions: [Deny]}
