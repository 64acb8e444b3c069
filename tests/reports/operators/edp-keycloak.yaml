namespace: security
by: helm
definitions:
  - KeycloakRealm keycloakrealms.v1.edp.epam.com v1
workloads:
  keycloak-operator:
    image: registry.example.com/epamedp/keycloak-operator:1.29.0
    program: manager
    lease: edp-keycloak-operator-lock
    rules:
      - get,list,watch,create,update,patch,delete v1.edp.epam.com keycloakrealms,keycloakrealms/status,keycloakrealms/finalizers
      - get,list,watch,create,update,patch,delete core secrets
