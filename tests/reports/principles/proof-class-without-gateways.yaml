cause: The class has no Gateways, so deleting them cannot help.
objects:
  - {object: GatewayClass public, finalizers: [gateway-exists-finalizer.gateway.networking.k8s.io], deleted: 3h}
why: gatewayclass/public
expect:
  cause: [no gateways ... use]
  step: [kubectl gc release]
  never: [delete the Gateways]
