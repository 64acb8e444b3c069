# An operator that does not exist, so that no table can know it.
namespace: ledger-system
by: helm
definitions:
  - Server servers.ledger.example v1
  - Account accounts.ledger.example v1
  - Host hosts.ledger.example v1 cluster
  - Role roles.ledger.example v1
workloads:
  ledger:
    image: registry.example.com/ledger/ledger:v1.0.0
    container: manager
    rules:
      - get,list,watch,update,patch ledger.example servers,accounts,roles,servers/status,accounts/status
      - create,get,list,watch batch jobs
    lease: 5c1e09d2.ledger.example
