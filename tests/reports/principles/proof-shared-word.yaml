cause: Nothing shows who uses the finalizer. Two bystanders have all rights and the word "runner".
objects:
  - {object: ConfigMap shop/registration, finalizers: [acme.io/runner-registration], deleted: 3h}
why: cm/registration -n shop
expect:
  outlook: [Unknown]
  cause: [Controller ... unknown, Candidate ... only a guess]
  step: [kubectl logs deployment.apps/gitlab-runner]
  never: [rollout restart, credentials, Unauthorized, is crashing]
