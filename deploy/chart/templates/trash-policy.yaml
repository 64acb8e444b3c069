{{- /* deploy/trash.yaml explains these objects. `cargo xtask deploy` compares both files. */}}
{{- /* Helm removes them with the release, so that no release of a volume is stopped afterwards. */}}
{{- /* Without trash.enabled, the collector serves the policy, so Argo CD and Flux must delete both. */}}
{{- $keepsVolumes := or (.Values.trash).enabled (ne (dig "keep-volumes-for" list .Values.config | toJson) "[]") }}
{{- if and $keepsVolumes (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: gc-daemon-trash
  labels:
    app.kubernetes.io/name: gc-daemon-trash
  {{- if (.Values.trash).enabled }}
  annotations: {{- include "gc-daemon.trashAnnotations" . | nindent 4 }}
  {{- end }}
spec:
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
  {{- if (.Values.trash).enabled }}
  annotations: {{- include "gc-daemon.trashAnnotations" . | nindent 4 }}
  {{- end }}
spec:
  policyName: gc-daemon-trash
  validationActions: ["Deny"]
{{- end }}
