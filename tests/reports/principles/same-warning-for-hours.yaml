cause: The operator keeps a Server while an Account refers to it, and does not say which one.
objects:
  - object: Server shop/main
    controller: manager
    finalizers: [ledger.example/in-use]
    deleted: 4h
    events:
      - {reason: InUse, message: blocking deletion while usages still exist, from: ledger, first: 4h, last: 1m, count: 240}
  - object: Account shop/alice
    spec: {serverRef: {name: main}}
  - object: Account shop/bob
    spec: {serverRef: {name: other}}
  - object: Account post/carol
    spec: {serverRef: {name: main}}
why: servers.ledger.example/main -n shop
expect:
  outlook: [Stuck]
  cause: [Used by account.ledger.example/alice]
  step: [kubectl gc delete account.ledger.example/alice]
  never: [needs no action, bob, carol]
follow:
  run: [gc delete ... alice]
  then:
    - {object: Server shop/main, by: Deployment ledger-system/ledger, removes: ledger.example/in-use, ifGone: [Account shop/alice]}
