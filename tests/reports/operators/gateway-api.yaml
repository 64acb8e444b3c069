namespace: default
definitions:
  - GatewayClass gatewayclasses.gateway.networking.k8s.io v1 cluster
  - Gateway gateways.gateway.networking.k8s.io v1
