# An operator that a team has written with Kopf. It serves the namespaces that match a pattern.
namespace: sandbox-operator
definitions:
  - KopfExample kopfexamples.kopf.dev v1 noStatus
workloads:
  sandbox-operator:
    image: registry.example.com/platform/sandbox-operator:0.4.1
    args: [kopf, run, /src/handlers.py, --standalone, --namespace=sandbox-*]
    rules:
      - list,watch apiextensions.k8s.io customresourcedefinitions
      - list,watch core namespaces
      - create core events
      - list,watch,patch kopf.dev kopfexamples
