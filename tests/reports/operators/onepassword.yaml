namespace: onepassword
by: helm
definitions:
  - OnePasswordItem onepassworditems.onepassword.com v1
workloads:
  onepassword-connect-operator:
    image: registry.example.com/1password/onepassword-operator:1.0.1
    container: onepassword-connect-operator
    rules: ["* onepassword.com *", "* core secrets", "get,list,watch,update,patch apps deployments"]
