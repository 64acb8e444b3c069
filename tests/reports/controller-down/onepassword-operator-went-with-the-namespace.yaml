url: https://github.com/1Password/onepassword-operator/issues/55
cause: The operator ran in the deleted namespace, and went before its items. Remove their finalizers.
operators:
  onepassword: {uninstalled: 1h, leaves: [rbac]}
objects:
  - object: OnePasswordItem onepassword/login-$(n)
    count: 3
    controller: onepassword-connect-operator
    finalizers: [onepassword.com/finalizer.secret]
    deleted: 1h
    spec: {itemPath: vaults/shop/items/login}
  - object: Namespace onepassword
    deleted: 1h
why: namespace/onepassword
expect:
  outlook: [Stuck]
  cause: [onepassword.com/finalizer.secret, gone]
  step: [kubectl gc release ... login-0 ... login-1 ... login-2]
  never: [needs no action, subresource finalize]
follow:
  run: [release ... login-0]
