namespace: mysql-operator
by: helm
definitions:
  - MysqlCluster mysqlclusters.mysql.presslabs.org v1alpha1
workloads:
  mysql-operator:
    image: registry.example.com/presslabs/mysql-operator:0.3.0
    kind: StatefulSet
    container: operator
    rules:
      - get,list,watch,create,update,patch,delete mysql.presslabs.org mysqlclusters,mysqlclusters/status
