# The parts of Volcano's Job that its TTL needs, as in Volcano's own definition
# (config/crd/volcano/bases/batch.volcano.sh_jobs.yaml there). Only the minimum of the TTL is missing here, so that the
# tests can create Jobs with an invalid TTL.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: jobs.batch.volcano.sh
spec:
  group: batch.volcano.sh
  scope: Namespaced
  names: { kind: Job, listKind: JobList, plural: jobs, singular: job }
  versions:
  - name: v1alpha1
    served: true
    storage: true
    subresources: { status: {} }
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            properties:
              ttlSecondsAfterFinished: { type: integer, format: int32 }
          status:
            type: object
            properties:
              state:
                type: object
                properties:
                  phase:
                    type: string
                    enum:
                    - Pending
                    - Aborting
                    - Aborted
                    - Running
                    - Restarting
                    - Completing
                    - Completed
                    - Terminating
                    - Terminated
                    - Failed
                  lastTransitionTime: { type: string, format: date-time }
