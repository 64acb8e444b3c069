# not in the table
url: https://github.com/netbirdio/kubernetes-operator/issues/191
cause: >-
  The operator has a condition the wrong way round: while the Service of the same name exists, it logs an error without
  a cause and skips its cleanup. Delete the Service, upgrade the operator, or remove the finalizer.
operators:
  netbird:
    workloads:
      netbird-operator-kubernetes-operator:
        retries: {every: 15m, count: 8}
        log:
          - "$(ago 4m)\tINFO\tNBResource\tReconciling NBResource\t{\"namespace\": \"staff-tools\", \"name\": \"wiki\"}"
          - "$(ago 4m)\tERROR\tNBResource\terror getting Service\t{\"namespace\": \"staff-tools\", \"name\": \"wiki\", \"err\": null, \"svc\": \"staff-tools/wiki\", \"error\": \"kubernetes API error\"}"
          - github.com/netbirdio/kubernetes-operator/internal/controller.(*NBResourceReconciler).handleDelete
          - "\t/workspace/internal/controller/nbresource_controller.go:586"
objects:
  - object: Service staff-tools/wiki
    by: helm
    spec: {ports: [{port: 80}]}
  - object: NBResource staff-tools/wiki
    by: manager
    finalizers: [netbird.io/cleanup]
    deleted: 6h
    spec: {name: staff-tools-wiki, address: wiki.staff-tools.svc.cluster.local, networkID: d0q4k1rl0ubs73c9e2vg, groups: [kubernetes-staff-tools-wiki]}
    status:
      networkResourceID: d0q4k3bl0ubs73c9e30g
      conditions: [{type: Ready, status: "True", lastTransitionTime: $(ago 30d)}]
why: nbresource/wiki -n staff-tools
expect:
  outlook: [Stuck]
  cause: [netbird-operator-kubernetes-operator, error getting Service]
  step: [[kubectl gc release ... wiki, kubectl patch ... wiki, remove the finalizer, kubectl delete service, upgrade]]
  never: [needs no action, start it, create Service ... again, kubectl create clusterrole, kubectl logs ... argocd]
