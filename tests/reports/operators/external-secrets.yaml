# Its cert-controller is among the bystanders.
namespace: external-secrets
by: helm
definitions:
  - ExternalSecret externalsecrets.external-secrets.io v1
workloads:
  external-secrets:
    image: registry.example.com/external-secrets/external-secrets:v1
    rules:
      - get,list,watch,update,patch external-secrets.io externalsecrets,externalsecrets/status,externalsecrets/finalizers
