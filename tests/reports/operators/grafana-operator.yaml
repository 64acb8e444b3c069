# Installed as a part of a platform, in the platform's namespace.
namespace: ml-platform
by: helm
labels: {app.kubernetes.io/instance: grafana-operator, app.kubernetes.io/managed-by: Helm}
definitions:
  - GrafanaDashboard grafanadashboards.grafana.integreatly.org v1beta1
  - GrafanaDatasource grafanadatasources.grafana.integreatly.org v1beta1
workloads:
  grafana-operator:
    image: registry.example.com/grafana/grafana-operator:v5.20.0
    program: v5
    rules:
      - create,delete,get,list,patch,update,watch grafana.integreatly.org *
      - create,delete,get,list,patch,update,watch core configmaps,secrets,serviceaccounts,services
      - create,delete,get,list,patch,update,watch apps deployments
    lease: f75f3bba.integreatly.org
