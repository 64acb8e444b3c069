namespace: jupyter-k8s-system
by: helm
definitions:
  - Workspace workspaces.workspace.jupyter.org v1alpha1
  - WorkspaceAccessStrategy workspaceaccessstrategies.workspace.jupyter.org v1alpha1
workloads:
  jupyter-k8s-controller-manager:
    image: registry.example.com/jupyter-infra/jupyter-k8s-controller:v0.1.0
    container: manager
    rules:
      - get,list,watch,update,patch workspace.jupyter.org workspaces,workspaces/status,workspaceaccessstrategies,workspaceaccessstrategies/status
    lease: a446807b.jupyter.org
