cause: The table of finalizers points to the condition ReleaseFailed, and the object has no status.
objects:
  - {object: Server shop/main, finalizers: [helm.sdk.operatorframework.io/uninstall-release], deleted: 3h}
why: servers.ledger.example/main -n shop
expect:
  step: [kubectl gc release]
  never: [ReleaseFailed]
