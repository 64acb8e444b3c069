profiles:
- group: gc-e2e-ttl.example
  version: v1
  resource: rendertasks
  finished:
    phase: status.outcome
    success: [Rendered]
    failure: [Broken]
    time: status.endedAt
  ttl:
    path: spec.keepSeconds
  defaults:
  - seconds: { failure: 2 }
  min: 1
  propagation: Background
  protectAnnotation: gc-e2e-ttl.example/keep
