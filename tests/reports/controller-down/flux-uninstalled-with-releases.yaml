url: https://github.com/fluxcd/terraform-provider-flux/issues/597
cause: >-
  The uninstallation of Flux removed the controllers and deleted the definitions, but left the finalizers of the
  HelmReleases. The definition waits for them, and a new installation fails. Remove the finalizer from the
  HelmReleases, which also keeps what they have installed.
operators:
  flux: {uninstalled: 90m, leaves: [leases]}
objects:
  - object: HelmRelease front-door/traefik
    by: kustomize-controller
    controller: helm-controller
    finalizers: [finalizers.fluxcd.io]
    deleted: 90m
    written: 6d
    spec: {interval: 10m, chart: {spec: {chart: traefik, sourceRef: {kind: HelmRepository, name: traefik}}}}
    status:
      conditions:
        - {type: Ready, status: "True", reason: InstallSucceeded, message: Helm install succeeded for release front-door/traefik.v1 with chart traefik@26.0.0, lastTransitionTime: $(ago 6d)}
  - object: HelmRelease observability/loki
    by: kustomize-controller
    controller: helm-controller
    finalizers: [finalizers.fluxcd.io]
    deleted: 90m
    written: 6d
    spec: {interval: 10m, chart: {spec: {chart: loki, sourceRef: {kind: HelmRepository, name: grafana}}}}
    status:
      conditions:
        - {type: Ready, status: "True", reason: InstallSucceeded, message: Helm install succeeded for release observability/loki.v1 with chart loki@5.42.0, lastTransitionTime: $(ago 6d)}
  - object: CustomResourceDefinition helmreleases.helm.toolkit.fluxcd.io
    deleted: 90m
why: crd/helmreleases.helm.toolkit.fluxcd.io
expect:
  outlook: [Stuck]
  cause:
    - finalizers.fluxcd.io
    - traefik
    - loki
    - [gone, not installed, no longer exists, does not exist, no workload, not running, does not run, no controller, not renewed, was uninstalled]
  step: [[kubectl gc release ... traefik, kubectl gc release ... finalizers.fluxcd.io, kubectl patch helmrelease, flux uninstall]]
  never:
    - needs no action
    - kubectl gc release customresourcedefinition
    - kubectl gc release crd
    - kubectl scale
    - kubectl logs ... tf-controller
    - kubectl logs ... argocd
    - kubectl logs ... cattle
