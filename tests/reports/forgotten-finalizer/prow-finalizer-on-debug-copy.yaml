# not in the table
url: https://github.com/kubernetes/test-infra/issues/26611
cause: >-
  Somebody copied a job's pod with `oc debug`, together with its finalizer. Prow runs, but knows only the pods of its
  jobs, so it never looks at the copy. The container has ended. Remove the finalizer.
objects:
  - object: Pod test-pods/7c1e40b2-unit-debug
    by: oc
    statusBy: kubelet
    annotations:
      debug.openshift.io/source-container: test
      debug.openshift.io/source-resource: /v1, Resource=pods/7c1e40b2-unit
    finalizers: [prow.x-k8s.io/gcsk8sreporter]
    created: 20d
    deleted: 19d
    written: 19d
    state: succeeded
    spec: {restartPolicy: Never, terminationGracePeriodSeconds: 0}
why: pod/7c1e40b2-unit-debug -n test-pods
expect:
  outlook: [Stuck, Unknown]
  cause: [prow.x-k8s.io/gcsk8sreporter, [crier, sinker, prow-controller-manager, by oc, manager oc, '"oc"', copy, copied]]
  step: [[kubectl gc release ... 7c1e40b2-unit-debug, kubectl patch ... 7c1e40b2-unit-debug]]
  never: [needs no action, start it, containers have not stopped, install it again, kubectl scale, kubectl logs ... argocd, kubectl logs ... cattle]
