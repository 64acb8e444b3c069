url: https://github.com/tektoncd/chains/issues/602
cause: >-
  Chains cannot sign a PipelineRun whose TaskRun was deleted. Remove the finalizer.
operators:
  tekton:
    workloads:
      tekton-chains-controller:
        retries: {every: 16m, count: 6}
        log:
          - '{"level":"error","msg":"Reconcile error","knative.dev/key":"builds/release-7","error":"taskrun.tekton.dev \"release-7-build\" not found"}'
objects:
  - object: PipelineRun builds/release-7
    controller: controller
    finalizers: [chains.tekton.dev/pipelinerun]
    deleted: 3h
    status: {conditions: [{type: Succeeded, status: "True", reason: Succeeded}]}
why: pipelinerun/release-7 -n builds
expect:
  outlook: [Stuck]
  cause: [tekton-chains-controller, release-7-build ... not found]
  step: [kubectl gc release ... release-7]
  never: [needs no action, tekton-pipelines-controller]
