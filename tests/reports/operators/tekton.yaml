namespace: tekton-pipelines
by: helm
definitions:
  - PipelineRun pipelineruns.tekton.dev v1
workloads:
  tekton-pipelines-controller:
    image: registry.example.com/tektoncd/pipelines/controller:v1
    rules:
      - get,list,watch,create,update,patch,delete tekton.dev pipelineruns,pipelineruns/status,pipelineruns/finalizers
  tekton-chains-controller:
    image: registry.example.com/tektoncd/chains/controller:v1
    rules:
      - get,list,watch,create,update,patch,delete tekton.dev pipelineruns,pipelineruns/status,pipelineruns/finalizers
