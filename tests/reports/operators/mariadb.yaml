namespace: mariadb-operator
by: helm
definitions:
  - MariaDB mariadbs.k8s.mariadb.com v1alpha1
  - Grant grants.k8s.mariadb.com v1alpha1
workloads:
  mariadb-operator:
    image: registry.example.com/mariadb-operator/mariadb-operator:0.38.0
    container: controller
    rules:
      - get,list,watch,create,update,patch,delete k8s.mariadb.com mariadbs,mariadbs/status,grants,grants/status,grants/finalizers
  mariadb-operator-cert-controller:
    image: registry.example.com/mariadb-operator/mariadb-operator:0.38.0
    container: cert-controller
    rules:
      - get,list,watch,create,update,patch,delete core secrets
