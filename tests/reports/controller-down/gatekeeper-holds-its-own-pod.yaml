# not in the table
url: https://github.com/open-policy-agent/gatekeeper/issues/296
cause: >-
  Gatekeeper puts its finalizer on all pods that it replicates, also on its own. That pod has stopped, and the StatefulSet
  cannot replace it while it exists, so no controller is left. Remove the finalizer from this pod.
operators:
  gatekeeper:
    workloads:
      gatekeeper-controller-manager:
        # The StatefulSet and its pod are among the objects.
        state: gone
        rules: ["get,list,watch,update,patch * *", "* config.gatekeeper.sh configs,configs/status"]
objects:
  - object: Config.config.gatekeeper.sh gatekeeper-system/config
    spec: {sync: {syncOnly: [{group: "", version: v1, kind: Pod}]}}
  - object: StatefulSet gatekeeper-system/gatekeeper-controller-manager
    labels: &labels {control-plane: controller-manager, controller-tools.k8s.io: "1.0"}
    controller: kube-controller-manager
    written: 3h
    spec:
      replicas: 1
      selector: {matchLabels: *labels}
      template:
        spec: &pod
          serviceAccountName: gatekeeper-controller-manager
          containers: [{name: manager, image: "registry.example.com/open-policy-agent/gatekeeper:v3.0.4-beta.1", args: [--auditInterval=30]}]
    status: {observedGeneration: 1, replicas: 1, readyReplicas: 0, availableReplicas: 0}
  - object: Pod gatekeeper-system/gatekeeper-controller-manager-0
    by: kube-controller-manager
    finalizersBy: manager
    owners: [StatefulSet gatekeeper-system/gatekeeper-controller-manager]
    labels: *labels
    finalizers: [finalizers.gatekeeper.sh/sync]
    deleted: 3h
    written: 3h
    state: failed
    spec: *pod
why: pod/gatekeeper-controller-manager-0 -n gatekeeper-system
expect:
  outlook: [Stuck]
  cause:
    - finalizers.gatekeeper.sh/sync
    - [its own, own pod, statefulset ... gatekeeper-controller-manager ... ready, gatekeeper ... not run, gatekeeper ... is down, gatekeeper ... no pod, gatekeeper ... not ready]
  step: [[kubectl gc release ... gatekeeper-controller-manager-0, kubectl patch ... gatekeeper-controller-manager-0]]
  never: [keeps failing, needs no action, gatekeeper-controller-manager -n gatekeeper-system is ready, kubectl logs ... argocd, kubectl logs ... cattle, kubectl logs ... flux-system]
knownMiss: Only a shared word and wildcard rights point to the StatefulSet, so it is a candidate.
