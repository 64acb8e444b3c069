namespace: mongodb-atlas-system
definitions:
  - AtlasProject atlasprojects.atlas.mongodb.com v1
workloads:
  mongodb-atlas-operator:
    image: registry.example.com/mongodb/mongodb-atlas-kubernetes-operator:0.7.0
    container: manager
    rules:
      - get,list,watch,update,patch atlas.mongodb.com atlasprojects,atlasprojects/status
      - get,list,watch core secrets
    lease: 06d035fb.mongodb.com
