# The admission policy that `gc-daemon --keep-volumes-for` needs. It needs Kubernetes 1.30 or later:
#
#   kubectl apply -f deploy/trash.yaml
#
# A provisioner destroys a disk when its volume is Released and has the reclaim policy Delete. This denies that phase for
# the volumes that gc-daemon has marked, and concerns no others. See docs/trash.md.
#
# With these annotations, Argo CD and Flux do not delete the policy. If they also deploy gc-daemon, give its objects the
# same annotations: a policy without gc-daemon delays new claims.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: gc-daemon-trash
  labels:
    app.kubernetes.io/name: gc-daemon-trash
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  # After an error in the policy, Kubernetes does what it would do without it.
  failurePolicy: Ignore
  matchConstraints:
    objectSelector:
      matchExpressions:
      - key: gc-daemon/trash
        operator: In
        values: ["true", "kept"]
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["v1"]
      resources: ["persistentvolumes/status"]
      operations: ["UPDATE"]
  variables:
  - name: isRelease
    expression: object.status.phase == "Released" && oldObject.status.phase != "Released"
  # A dry run with this reason shows whether the policy is in force. Unlike a release, it could do no harm.
  - name: isProbe
    expression: has(object.status.reason) && object.status.reason == "TrashProbe"
  validations:
  - expression: object.spec.persistentVolumeReclaimPolicy != "Delete" || !(variables.isRelease || variables.isProbe)
    message: the volume has the label gc-daemon/trash, so gc-daemon keeps its disk for a while
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: gc-daemon-trash
  labels:
    app.kubernetes.io/name: gc-daemon-trash
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  policyName: gc-daemon-trash
  validationActions: ["Deny"]
