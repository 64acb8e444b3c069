cause: The operator deletes the Accounts of a Server one by one, and says so. The others only wait for their turn.
objects:
  - object: Server shop/main
    controller: manager
    finalizers: [ledger.example/close]
    deleted: 20m
    events:
      - {type: Normal, reason: Deleting, message: waiting for 2 accounts to be deleted, from: ledger, first: 2m, last: 20s, count: 4}
  - object: Account shop/alice
    controller: manager
    owners: [Server shop/main]
    finalizers: [ledger.example/close]
    deleted: 2m
    events:
      - {type: Normal, reason: Closing, message: exporting the statements, from: ledger, last: 20s}
  - object: Account shop/bob
    owners: [Server shop/main]
why: servers.ledger.example/main -n shop
expect:
  outlook: [Waiting, InProgress]
  cause: [Waits for ... alice]
  never: [kubectl gc delete, kubectl gc release, Used by]
