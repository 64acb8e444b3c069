namespace: cozy-kamaji
by: helm
definitions:
  - TenantControlPlane tenantcontrolplanes.kamaji.clastix.io v1alpha1
workloads:
  kamaji:
    image: registry.example.com/clastix/kamaji:v1.0.0
    container: manager
    program: kamaji
    lease: kamaji.clastix.io
    rules:
      - get,list,watch,create,update,patch,delete kamaji.clastix.io tenantcontrolplanes,tenantcontrolplanes/status
      - get,list,watch,create,update,patch,delete core secrets,configmaps,services
