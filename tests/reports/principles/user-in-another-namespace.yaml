cause: The operator names the claim that keeps the Server. A Service has the name of the Server, and is no user.
objects:
  - object: Server shop/main
    controller: manager
    finalizers: [ledger.example/in-use]
    deleted: 2h
    status:
      conditions:
        - type: Ready
          status: "False"
          message: cannot stop the service of "main", it is still used by PVC post/statements-0
          lastTransitionTime: $(ago 2h)
  - object: Service shop/main
    spec: {ports: [{port: 80}]}
  - object: PersistentVolumeClaim post/statements-0
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
why: servers.ledger.example/main -n shop
expect:
  outlook: [Stuck]
  cause: [Used by persistentvolumeclaim/statements-0 -n post]
  step: [kubectl gc delete persistentvolumeclaim/statements-0 -n post]
  never: [service/main]
