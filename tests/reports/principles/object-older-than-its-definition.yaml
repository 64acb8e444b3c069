cause: The definition was removed by force, and installed again. The object has stayed in etcd.
objects:
  - object: Account shop/alice
    created: 400d
why: accounts.ledger.example/alice -n shop
expect:
  cause: [created 400d ago ... definition ... removed by force]
