# One read-only instance beside the built-in garbage collector, on any node and with normal priority.
dryRun: true
replicas: 1
controlPlaneOnly: false
priorityClassName: ""
tolerations: []
