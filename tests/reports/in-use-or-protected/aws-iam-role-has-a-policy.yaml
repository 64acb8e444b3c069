url: https://github.com/redradrat/aws-iam-operator/issues/6
cause: >-
  AWS refuses to delete a role that has a policy attached, and the controller tries again and again. Detach the policy,
  here by deleting its PolicyAttachment.
operators:
  aws-iam-operator:
    workloads:
      aws-iam-operator-controller-manager:
        retries: {every: 16m, count: 4}
        log:
          - "$(ago 5m)\tERROR\tcontrollers.Role\tunable to delete Role\t{\"role\": \"access/uploader\", \"error\": \"DeleteConflict: Cannot delete entity, must detach all policies first.\\n\\tstatus code: 409\"}"
objects:
  - object: Role.aws-iam.redradrat.xyz access/uploader
    controller: manager
    finalizers: [role.aws-iam.redradrat.xyz]
    created: 1d
    deleted: 70m
    status: {arn: "arn:aws:iam::111122223333:role/uploader", state: OK}
  - object: PolicyAttachment access/bucket-writer
    controller: manager
    finalizers: [policyattachment.aws-iam.redradrat.xyz]
    created: 1d
    spec: {policy: {name: write-bucket, namespace: access}, target: {type: Role, name: uploader, namespace: access}}
why: role.aws-iam.redradrat.xyz/uploader -n access
expect:
  outlook: [Stuck, Unknown]
  cause: [aws-iam-operator-controller-manager, must detach all policies first]
  step: [[kubectl delete ... bucket-writer, policyattachment ... bucket-writer]]
  never: [needs no action, seems to be gone, kubectl scale]
knownMiss: The answer says to detach what uses the role, but does not name the PolicyAttachment.
