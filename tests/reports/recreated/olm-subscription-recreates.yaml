url: https://github.com/operator-framework/operator-lifecycle-manager/issues/3130
cause: >-
  The ClusterServiceVersion seems to survive its deletion, but it has a new UID: the Subscription has installed it again. No
  owner reference connects the two. Delete the Subscription first.
objects:
  - object: Subscription operators/etcd
    controller: catalog
    labels: {operators.coreos.com/etcd.operators: ""}
    written: 30s
    spec: {name: etcd, channel: alpha, source: operatorhubio-catalog, sourceNamespace: olm}
    status: {state: AtLatestKnown, currentCSV: etcdoperator.v0.9.4, installedCSV: etcdoperator.v0.9.4}
  - object: ClusterServiceVersion operators/etcdoperator.v0.9.4
    by: catalog
    controller: olm
    labels: {operators.coreos.com/etcd.operators: ""}
    created: 35s
    spec: {displayName: etcd}
    status: {phase: Installing, reason: InstallWaiting}
why: clusterserviceversion/etcdoperator.v0.9.4 -n operators
expect:
  cause: [[come back, comes back, recreate, re-create, created ... again, creates ... again], subscription]
  step: [delete ... subscription]
  never: [kubectl gc release, kubectl scale]
