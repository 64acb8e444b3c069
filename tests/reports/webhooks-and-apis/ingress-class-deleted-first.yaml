url: https://github.com/kubernetes-sigs/aws-load-balancer-controller/issues/4341
cause: >-
  The IngressClass was deleted before its Ingress. The controller's own webhook now denies each update of the Ingress,
  also the removal of the finalizer. Remove ingressClassName from the Ingress, create the class again, or take the
  webhook away for a moment.
operators:
  aws-load-balancer-controller:
    webhooks:
      - configuration: ValidatingWebhookConfiguration aws-load-balancer-webhook
        name: vingress.elbv2.k8s.aws
        service: aws-load-balancer-webhook-service
        rules: ["CREATE,UPDATE networking.k8s.io ingresses"]
        denies: 'invalid ingress class: IngressClass.networking.k8s.io "internal-alb" not found'
    workloads:
      aws-load-balancer-controller:
        service: aws-load-balancer-webhook-service
        retries: {every: 16m, count: 8}
        log:
          - '{"level":"info","ts":"$(ago 5m)","logger":"controllers.ingress","msg":"successfully deployed model","ingressGroup":"internal"}'
          - '{"level":"error","ts":"$(ago 5m)","msg":"Reconciler error","controller":"ingress","object":{"name":"internal"},"namespace":"","name":"internal","error":"admission webhook \"vingress.elbv2.k8s.aws\" denied the request: invalid ingress class: IngressClass.networking.k8s.io \"internal-alb\" not found"}'
objects:
  - object: Ingress backoffice/console
    controller: controller
    finalizers: [group.ingress.k8s.aws/internal]
    deleted: 3h
    spec:
      ingressClassName: internal-alb
      defaultBackend: {service: {name: console, port: {number: 80}}}
    status: {loadBalancer: {ingress: [{hostname: internal-k8s-internal-5d2e.elb.example.com}]}}
symptom: {patch: Ingress backoffice/console, error: denied the request}
why: ingress/console -n backoffice
expect:
  outlook: [Stuck]
  cause: [vingress.elbv2.k8s.aws, internal-alb ... not found]
  step:
    - - ingressClassName
      - create ... internal-alb
      - create ... IngressClass
      - restore ... internal-alb
      - delete validatingwebhookconfiguration ... aws-load-balancer-webhook
      - edit validatingwebhookconfiguration ... aws-load-balancer-webhook
      - patch validatingwebhookconfiguration ... aws-load-balancer-webhook
  never: [needs no action, start it, kubectl scale, kubectl logs ... cert-manager]
