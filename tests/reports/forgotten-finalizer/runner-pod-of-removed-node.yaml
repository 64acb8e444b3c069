# not in the table
url: https://github.com/actions/actions-runner-controller/issues/3010
cause: >-
  The pod's node was terminated, so its containers count as running forever, and the controller waits for the runner to end.
  Remove the pod's finalizer.
operators:
  actions-runner-controller:
    workloads:
      actions-runner-controller:
        retries: {every: 1m, count: 30}
        log:
          - "$(ago 30s)\tINFO\trunnerpod\tRunner pod is annotated to wait for completion\t{\"runnerpod\": \"builds/linux-x8kq2-m4tzp\"}"
objects:
  - object: Runner builds/linux-x8kq2-m4tzp
    by: manager
    finalizers: [runner.actions.summerwind.dev]
    created: 21h
    deleted: 20h
    spec: {organization: example, ephemeral: true}
    status: {phase: Running, ready: true}
  - object: Pod builds/linux-x8kq2-m4tzp
    by: manager
    owners: [Runner builds/linux-x8kq2-m4tzp]
    labels: {actions-runner: "", runner-deployment-name: linux}
    annotations: {actions-runner/id: "4117", actions-runner/unregistration-start-timestamp: $(ago 20h), actions-runner/runner-completion-wait-start-timestamp: $(ago 20h)}
    finalizers: [actions.summerwind.dev/runner-pod]
    created: 21h
    deleted: 20h
    spec:
      nodeName: spot-41
      restartPolicy: Never
      # The pods of a node that is gone are deleted without a grace period.
      terminationGracePeriodSeconds: 0
      containers: [{name: runner, image: "registry.example.com/summerwind/actions-runner:v2.310.2"}]
why: pod/linux-x8kq2-m4tzp -n builds
expect:
  outlook: [Stuck]
  cause:
    - actions.summerwind.dev/runner-pod
    - [spot-41 ... gone, spot-41 ... not exist, spot-41 ... no longer, spot-41 ... not found, spot-41 ... deleted, spot-41 ... removed, spot-41 ... missing, node ... no longer exists, node ... is gone]
  step: [[kubectl gc release ... pod ... linux-x8kq2-m4tzp, kubectl patch ... pod ... linux-x8kq2-m4tzp]]
  never: [needs no action, waits for a controller that works on it, kubectl taint ... spot-41, kubectl logs ... arc-gha-rs-controller]
