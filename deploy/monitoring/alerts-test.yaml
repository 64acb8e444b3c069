# Tests of alerts.yaml: promtool test rules deploy/monitoring/alerts-test.yaml
rule_files:
- alerts.yaml
evaluation_interval: 1m
tests:
- name: a healthy pair of instances
  interval: 1m
  input_series:
  - series: up{job="gc-daemon", instance="a"}
    values: 1x60
  - series: up{job="gc-daemon", instance="b"}
    values: 1x60
  - series: leader_election_master_status{job="gc-daemon", instance="a", name="gc-daemon"}
    values: 1x60
  - series: leader_election_master_status{job="gc-daemon", instance="b", name="gc-daemon"}
    values: 0x60
  - series: gc_requests_total{job="gc-daemon", verb="DELETE", code="200"}
    values: 0+100x60
  - series: gc_requests_total{job="gc-daemon", verb="DELETE", code="409"}
    values: 0+100x60
  - series: gc_deletes_total{job="gc-daemon", policy="Background"}
    values: 0+100x60
  - series: gc_kind_synced{job="gc-daemon", instance="a", group="", version="v1", resource="pods"}
    values: 1x60
  - series: gc_kind_synced{job="gc-daemon", instance="b", group="", version="v1", resource="pods"}
    values: 0x60
  alert_rule_test:
  - eval_time: 1h
    alertname: GcDaemonDown
  - eval_time: 1h
    alertname: GcDaemonNoLeader
  - eval_time: 1h
    alertname: GcDaemonRequestsFail
  - eval_time: 1h
    alertname: GcDaemonManyDeletions
  - eval_time: 1h
    alertname: GcDaemonResourceNotListed

- name: nothing runs
  interval: 1m
  input_series:
  - series: up{job="gc-daemon", instance="a"}
    values: 1x10 0x20
  alert_rule_test:
  - eval_time: 30m
    alertname: GcDaemonDown
    exp_alerts:
    - exp_labels: { severity: critical }
      exp_annotations:
        summary: No instance of gc-daemon answers. Dependents of deleted objects stay.

- name: two instances, and neither leads
  interval: 1m
  input_series:
  - series: leader_election_master_status{job="gc-daemon", instance="a", name="gc-daemon"}
    values: 1x10 0x20
  - series: leader_election_master_status{job="gc-daemon", instance="b", name="gc-daemon"}
    values: 0x30
  alert_rule_test:
  - eval_time: 30m
    alertname: GcDaemonNoLeader
    exp_alerts:
    - exp_labels: { severity: critical }
      exp_annotations:
        summary: No instance of gc-daemon leads. Dependents of deleted objects stay.

- name: everything else that can go wrong
  interval: 1m
  input_series:
  - series: workqueue_queue_duration_seconds_bucket{job="gc-daemon", name="garbage_collector_attempt_to_delete", le="10"}
    values: 0x60
  - series: workqueue_queue_duration_seconds_bucket{job="gc-daemon", name="garbage_collector_attempt_to_delete", le="+Inf"}
    values: 0+50x60
  - series: gc_requests_total{job="gc-daemon", verb="DELETE", code="200"}
    values: 0+75x60
  - series: gc_requests_total{job="gc-daemon", verb="DELETE", code="503"}
    values: 0+20x60
  - series: gc_requests_total{job="gc-daemon", verb="DELETE", code="<error>"}
    values: 0+5x60
  - series: gc_kind_synced{job="gc-daemon", group="example.com", version="v1", resource="widgets"}
    values: 0x60
  - series: gc_kind_synced{job="gc-daemon", group="", version="v1", resource="secrets"}
    values: 0x60
  - series: gc_kinds_missing{job="gc-daemon"}
    values: 2x60
  - series: gc_unanswering_resources{job="gc-daemon"}
    values: 3x60
  - series: gc_orphaning_owners_waiting{job="gc-daemon"}
    values: 4x60
  - series: gc_malformed_objects{job="gc-daemon"}
    values: 5x60
  - series: gc_config_outdated{job="gc-daemon"}
    values: 1x60
  - series: gc_held_cascades{job="gc-daemon"}
    values: 7x60
  - series: gc_absence_unconfirmed_total{job="gc-daemon"}
    values: 0x50 1x10
  - series: gc_deletes_total{job="gc-daemon", policy="Background"}
    values: 0+1000x60
  - series: gc_ttl_jobs{job="gc-daemon", profile="jobs.batch", state="retrying"}
    values: 6x60
  alert_rule_test:
  - eval_time: 1h
    alertname: GcDaemonQueueSlow
    exp_alerts:
    - exp_labels: { severity: warning, name: garbage_collector_attempt_to_delete }
      exp_annotations:
        summary: Objects wait for more than ten seconds in the queue garbage_collector_attempt_to_delete.
  - eval_time: 1h
    alertname: GcDaemonRequestsFail
    exp_alerts:
    - exp_labels: { severity: warning }
      exp_annotations:
        summary: The API server does not answer or refuses 25% of gc-daemon's requests.
  - eval_time: 1h
    alertname: GcDaemonResourceNotListed
    exp_alerts:
    - exp_labels: { severity: warning, group: example.com, version: v1, resource: widgets }
      exp_annotations:
        summary: gc-daemon cannot list widgets.example.com.
    - exp_labels: { severity: warning, version: v1, resource: secrets }
      exp_annotations:
        summary: gc-daemon cannot list secrets.
  - eval_time: 1h
    alertname: GcDaemonResourceNotServed
    exp_alerts:
    - exp_labels: { severity: warning }
      exp_annotations:
        summary: The API server does not serve 2 resources that are defined.
  - eval_time: 1h
    alertname: GcDaemonResourceTimesOut
    exp_alerts:
    - exp_labels: { severity: warning }
      exp_annotations:
        summary: Requests for 3 resources are not answered in time.
  - eval_time: 1h
    alertname: GcDaemonOrphaningWaits
    exp_alerts:
    - exp_labels: { severity: warning }
      exp_annotations:
        summary: 4 owners that were deleted with the policy Orphan stay, because a resource cannot be listed.
  - eval_time: 1h
    alertname: GcDaemonMalformedObjects
    exp_alerts:
    - exp_labels: { severity: info }
      exp_annotations:
        summary: gc-daemon never deletes 5 objects, because their metadata cannot be read in full.
  - eval_time: 1h
    alertname: GcDaemonContradictoryAnswers
    exp_alerts:
    - exp_labels: { severity: warning }
      exp_annotations:
        summary: The API server says that owners do not exist although a watch has shown them. Nothing was deleted.
  - eval_time: 1h
    alertname: GcDaemonLargeCascade
    exp_alerts:
    - exp_labels: { severity: warning }
      exp_annotations:
        summary: gc-daemon holds the dependents of 7 deleted owners, because there are too many of them.
  - eval_time: 1h
    alertname: GcDaemonManyDeletions
    exp_alerts:
    - exp_labels: { severity: warning }
      exp_annotations:
        summary: gc-daemon has deleted 10k objects in ten minutes.
  - eval_time: 1h
    alertname: GcDaemonJobsNotDeleted
    exp_alerts:
    - exp_labels: { severity: warning, profile: jobs.batch }
      exp_annotations:
        summary: 6 finished objects of jobs.batch cannot be deleted.
  - eval_time: 1h
    alertname: GcDaemonConfigOutdated
    exp_alerts:
    - exp_labels: { severity: warning }
      exp_annotations:
        summary: The configuration file of gc-daemon has changes that are not in effect.
