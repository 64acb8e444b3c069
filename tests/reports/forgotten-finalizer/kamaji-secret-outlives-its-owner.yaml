url: https://github.com/cozystack/cozystack/pull/3078
cause: >-
  Kamaji removes this finalizer while it deletes the control plane, which is gone already. Remove the finalizer.
objects:
  - {object: TenantControlPlane tenant-a/edge, gone: true}
  - object: Secret tenant-a/edge-datastore-config
    by: kamaji
    owners: [TenantControlPlane tenant-a/edge]
    finalizers: [finalizer.kamaji.clastix.io/datastore-secret]
    deleted: 115m
why: secret/edge-datastore-config -n tenant-a
expect:
  outlook: [Stuck, Unknown]
  cause: [deployment.apps/kamaji, [tenantcontrolplane ... gone, tenantcontrolplane ... does not exist]]
  step: [kubectl gc release ... edge-datastore-config]
  never: [needs no action, install ... again]
knownMiss: The answer does not say that the owner is gone.
