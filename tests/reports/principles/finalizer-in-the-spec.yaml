cause: The manifest has put foregroundDeletion into the spec of the namespace, where the garbage collector never looks.
objects:
  - object: Namespace odd
    spec: {finalizers: [foregroundDeletion]}
    deleted: 2h
why: namespace/odd
expect:
  outlook: [Stuck]
  cause: [foregroundDeletion ... in its spec, only in the metadata]
  step: [kubectl replace ... /api/v1/namespaces/odd/finalize]
  never: [finalizer kubernetes, kubectl gc release]
follow:
  run: [replace ... finalize]
