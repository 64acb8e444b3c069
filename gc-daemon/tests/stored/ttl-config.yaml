# Uses every key of a profile.
profiles:
- group: jobs.example.org
  version: v1
  resource: reports
  finished:
    conditions: status.conditions
    success: [Complete]
    failure: [Failed]
  ttl:
    seconds: {success: 90, failure: 86400}
  propagation: Background
  protectAnnotation: example.com/keep
- group: batch.volcano.sh
  version: v1alpha1
  resource: jobs
  finished:
    phase: status.state.phase
    success: [Completed]
    failure: [Failed, Terminated, Aborted]
    time: status.state.lastTransitionTime
  ttl:
    path: spec.ttlSecondsAfterFinished
  defaults:
  - seconds: {success: 3600, failure: 86400}
  - namespace: production
    seconds: 604800
    alsoControlled: true
  min: 30
