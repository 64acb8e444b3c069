url: https://github.com/jupyter-infra/jupyter-k8s/issues/386
cause: The operator keeps an access strategy while a Workspace refers to it, and does not say so. Change or delete the Workspace.
objects:
  - object: WorkspaceAccessStrategy notebooks/web-access
    controller: manager
    finalizers: [workspace.jupyter.org/accessstrategy-protection]
    deleted: 35m
  - object: Workspace.workspace.jupyter.org notebooks/analysis
    spec: {accessStrategy: {name: web-access}}
  - object: Workspace.workspace.jupyter.org notebooks/training
    spec: {accessStrategy: {name: ssh-access}}
why: workspaceaccessstrategy/web-access -n notebooks
expect:
  outlook: [Stuck, Unknown]
  cause: [workspace.workspace.jupyter.org/analysis]
  step: [delete ... analysis]
  never: [needs no action, training]
