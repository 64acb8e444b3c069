# Makes the API server refuse to delete objects that have the label gc-daemon/protected=true, whoever asks. It needs
# Kubernetes 1.30 or later, and neither gc-daemon nor access to the control plane:
#
#   kubectl apply -f deploy/protection.yaml
#   kubectl label namespace shop gc-daemon/protected=true
#
# docs/gaps.md says what the label does not prevent.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: gc-daemon-protection
  # No policy can protect a policy or a binding. These annotations ask Helm, Argo CD and Flux not to delete them.
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  failurePolicy: Fail
  matchConstraints:
    objectSelector:
      matchExpressions:
      - key: gc-daemon/protected
        operator: Exists
    resourceRules:
    - apiGroups: ["*"]
      apiVersions: ["*"]
      resources: ["*"]
      operations: ["DELETE"]
    # Kubernetes copies the labels of a Service to these objects, and must delete them to keep its addresses current.
    excludeResourceRules:
    - apiGroups: ["", "discovery.k8s.io"]
      apiVersions: ["*"]
      resources: ["endpoints", "endpointslices"]
      operations: ["DELETE"]
  matchConditions:
  # Tools that turn a boolean into text write "True".
  - name: is-protected
    expression: oldObject.metadata.labels["gc-daemon/protected"].lowerAscii() == "true"
  validations:
  # A deletion that has begun cannot be undone. Without this, the kubelet could never remove an evicted pod.
  - expression: has(oldObject.metadata.deletionTimestamp)
    reason: Forbidden
    # In a DELETE of a collection, nothing else in the response names the object.
    messageExpression: >-
      oldObject.metadata.name + " has the label gc-daemon/protected=true; remove the label to delete it"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: gc-daemon-protection
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  policyName: gc-daemon-protection
  validationActions: ["Deny"]
---
# A provisioner deletes the disk as soon as the claim is gone, and only then the PersistentVolume. So the label of a
# volume has to protect its claim. The reverse is not possible: a policy for volumes cannot look up their claims.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: gc-daemon-protection-claims
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  # This policy sees the deletion of every claim. An error must not refuse those that have nothing to do with the label.
  failurePolicy: Ignore
  paramKind:
    apiVersion: v1
    kind: PersistentVolume
  matchConstraints:
    # Every namespace has this label. Without a selector, a claim whose namespace is gone could not be deleted.
    namespaceSelector:
      matchExpressions:
      - key: kubernetes.io/metadata.name
        operator: Exists
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["v1"]
      resources: ["persistentvolumeclaims"]
      operations: ["DELETE"]
  matchConditions:
  - name: is-its-protected-volume
    expression: >-
      has(params.spec.claimRef) && has(params.spec.claimRef.uid) && params.spec.claimRef.uid == oldObject.metadata.uid &&
      params.metadata.labels["gc-daemon/protected"].lowerAscii() == "true"
  validations:
  # Also with the policy Retain. Otherwise retaining one volume would let a terminating namespace delete the other claims.
  - expression: has(oldObject.metadata.deletionTimestamp)
    reason: Forbidden
    messageExpression: >-
      oldObject.metadata.name + " has the data of the volume " + params.metadata.name +
      ", which has the label gc-daemon/protected=true; remove the label from the volume to delete the claim"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: gc-daemon-protection-claims
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  policyName: gc-daemon-protection-claims
  validationActions: ["Deny"]
  paramRef:
    selector:
      matchExpressions:
      - key: gc-daemon/protected
        operator: Exists
    parameterNotFoundAction: Allow
