cause: The operator has started a Job in its own namespace to clean up, and the image of that Job cannot be pulled.
objects:
  - object: Server shop/main
    controller: manager
    finalizers: [ledger.example/wipe]
    deleted: 2h
  - object: Job ledger-system/cleanup-main
    created: 119m
    status: {active: 1, startTime: $(ago 119m)}
  - object: Pod ledger-system/cleanup-main-x7k2p
    created: 119m
    owners: [Job ledger-system/cleanup-main]
    labels: {job-name: cleanup-main}
    state: imagePull
why: servers.ledger.example/main -n shop
expect:
  outlook: [Stuck]
  cause: [cleanup-main ... is failing, ImagePull]
  step: [kubectl describe ... cleanup-main, kubectl gc release]
