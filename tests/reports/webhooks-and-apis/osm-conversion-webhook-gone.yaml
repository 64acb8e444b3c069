url: https://github.com/openservicemesh/osm/issues/4466
cause: >-
  After the uninstallation, the definition of MeshConfig still names a conversion webhook whose Service is gone, so the
  namespace controller cannot list it. Set the conversion strategy to None, or delete the definition.
operators:
  open-service-mesh: {uninstalled: 4h}
objects:
  - object: MeshConfig osm-system/osm-mesh-config
    by: osm-bootstrap
    spec: {sidecar: {logLevel: error}}
  - object: Namespace osm-system
    deleted: 4h
    written: 4h
    statusBy: kube-controller-manager
    status:
      conditions:
        - {type: NamespaceDeletionDiscoveryFailure, status: "False", reason: ResourcesDiscovered, message: "All resources successfully discovered", lastTransitionTime: $(ago 4h)}
        - {type: NamespaceDeletionGroupVersionParsingFailure, status: "False", reason: ParsedGroupVersions, message: "All legacy kube types successfully parsed", lastTransitionTime: $(ago 4h)}
        - type: NamespaceDeletionContentFailure
          status: "True"
          reason: ContentDeletionFailed
          message: 'Failed to delete all resource types, 1 remaining: conversion webhook for config.openservicemesh.io/v1alpha1, Kind=MeshConfig failed: Post "https://osm-bootstrap.osm-system.svc:443/convert/meshconfigs?timeout=30s": service "osm-bootstrap" not found'
          lastTransitionTime: $(ago 4h)
        - {type: NamespaceContentRemaining, status: "False", reason: ContentRemoved, message: "All content successfully removed", lastTransitionTime: $(ago 4h)}
        - {type: NamespaceFinalizersRemaining, status: "False", reason: ContentHasNoFinalizers, message: "All content-preserving finalizers finished", lastTransitionTime: $(ago 4h)}
symptom: {get: /apis/config.openservicemesh.io/v1alpha2/namespaces/osm-system/meshconfigs, error: conversion webhook}
why: namespace/osm-system
expect:
  outlook: [Stuck]
  cause: [conversion webhook, osm-bootstrap]
  step: [[kubectl patch ... meshconfigs.config.openservicemesh.io ... None, kubectl edit ... meshconfigs.config.openservicemesh.io]]
  never: [needs no action]
follow:
  run: [patch ... meshconfigs]
