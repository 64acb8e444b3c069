cause: The operator is silent. Its cert-controller has the same image, and is no copy of it.
objects:
  - object: ExternalSecret shop/database
    controller: external-secrets
    finalizers: [externalsecrets.external-secrets.io/externalsecret-cleanup]
    deleted: 3h
why: externalsecret/database -n shop
expect:
  cause: [deployment.apps/external-secrets -n external-secrets is ready]
  never: [cert-controller, another copy, lacks the permission]
