url: https://github.com/Twingate/kubernetes-operator/issues/403
cause: >-
  The resource was removed from Twingate before its access grant. The operator's deletion handler raises an exception
  each time, and Kopf retries without end. Nothing is left to clean up, so remove the finalizer.
kopf:
  workload: twingate/twop-twingate-operator
  # Like the operator, this renames Kopf's finalizer and annotations. The back-off is shorter than the default minute.
  handlers: |
    import kopf

    @kopf.on.startup()
    def configure(settings, **_):
        settings.persistence.finalizer = "twingate.com/finalizer"
        settings.persistence.progress_storage = kopf.SmartProgressStorage(prefix="twingate.com", name="twingate")
        settings.persistence.diffbase_storage = kopf.AnnotationsDiffBaseStorage(prefix="twingate.com")

    @kopf.on.delete("twingateresourceaccesses", backoff=0.5)
    def twingate_resource_access_delete(**_):
        raise RuntimeError("resourceAccessRemove mutation failed: Resource with id 'UmVzb3VyY2U6MQ==' does not exist")
objects:
  - object: TwingateResourceAccess intranet/wiki-staff
    deleted: 6d
    spec: {resourceRef: {name: wiki, namespace: intranet}, principalId: R3JvdXA6MQ==}
why: twingateresourceaccess/wiki-staff -n intranet
expect:
  outlook: [Stuck]
  cause: [Resource with id ... does not exist]
  step: [[kubectl gc release, remove the finalizer]]
  never: [needs no action, start it, kubectl logs ... argocd, kubectl logs ... cattle, kubectl logs ... flux-system]
