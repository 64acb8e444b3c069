namespace: pocket-id
by: helm
labels: {app.kubernetes.io/instance: pocket-id-operator, app.kubernetes.io/managed-by: Helm}
definitions:
  - PocketIDInstance pocketidinstances.pocketid.internal v1alpha1
  - PocketIDUserGroup pocketidusergroups.pocketid.internal v1alpha1
workloads:
  pocket-id-operator:
    image: registry.example.com/aclerici38/pocket-id-operator:v0.12.2
    container: manager
    rules:
      - create,delete,get,list,patch,update,watch pocketid.internal pocketidinstances,pocketidusergroups
      - get,patch,update pocketid.internal pocketidinstances/status,pocketidusergroups/status
      - create,delete,get,list,patch,update,watch core secrets,services
      - create,delete,get,list,patch,update,watch apps deployments,statefulsets
    lease: a806767b.pocketid.internal
