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

- name: a certificate has 14 days and 30 minutes left, and is renewed after an hour
  interval: 1m
  input_series:
  - series: gc_client_certificate_expiration_timestamp_seconds{job="gc-daemon", instance="a"}
    values: 1211400x60 31536000x10
  alert_rule_test:
  - eval_time: 30m
    alertname: GcDaemonCertificateExpires
  - eval_time: 50m
    alertname: GcDaemonCertificateExpires
    exp_alerts:
    - exp_labels: { severity: warning, instance: a }
      exp_annotations:
        summary: The client certificate of gc-daemon at a expires within 14 days, or has expired.
  - eval_time: 65m
    alertname: GcDaemonCertificateExpires

- name: one of two instances lacks permissions for ten minutes
  interval: 1m
  input_series:
  - series: gc_permissions_missing{job="gc-daemon", instance="a"}
    values: 0x20
  - series: gc_permissions_missing{job="gc-daemon", instance="b"}
    values: 1x10 0x10
  alert_rule_test:
  - eval_time: 2m
    alertname: GcDaemonPermissionsMissing
  - eval_time: 8m
    alertname: GcDaemonPermissionsMissing
    exp_alerts:
    - exp_labels: { severity: warning, instance: b }
      exp_annotations:
        summary: gc-daemon at b may not delete or patch pods. While it leads, garbage stays.
  - eval_time: 15m
    alertname: GcDaemonPermissionsMissing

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
        summary: gc-daemon holds 7 deletions that exceed --cascade-limit. Run 'kubectl gc held', and keep or confirm each.
  - eval_time: 1h
    alertname: GcDaemonManyDeletions
    exp_alerts:
    - exp_labels: { severity: warning }
      exp_annotations:
        summary: gc-daemon has deleted 10k objects in ten minutes. Run 'kubectl gc deleted'.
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

- name: the observer is down
  interval: 1m
  input_series:
  - series: up{job="gc-daemon"}
    values: 1x10 0x60
  - series: gc_dry_run{job="gc-daemon"}
    values: 1x10 stale
  alert_rule_test:
  - eval_time: 1h
    alertname: GcDaemonDown
  - eval_time: 1h
    alertname: GcDaemonObserverDown
    exp_alerts:
    - exp_labels: { severity: warning }
      exp_annotations:
        summary: The dry run of gc-daemon does not answer. Deletions are not observed.

- name: the replacement is down
  interval: 1m
  input_series:
  - series: up{job="gc-daemon"}
    values: 1x10 0x60
  - series: gc_dry_run{job="gc-daemon"}
    values: 0x10 stale
  alert_rule_test:
  - eval_time: 1h
    alertname: GcDaemonObserverDown
  - eval_time: 1h
    alertname: GcDaemonDown
    exp_alerts:
    - exp_labels: { severity: critical }
      exp_annotations:
        summary: No instance of gc-daemon answers. Dependents of deleted objects stay.

- name: a policy refuses deletions with 422
  interval: 1m
  input_series:
  - series: gc_requests_total{job="gc-daemon", verb="GET", code="200"}
    values: 0+10x30
  - series: gc_requests_total{job="gc-daemon", verb="DELETE", code="422"}
    values: 0+10x30
  - series: gc_failing_objects{job="gc-daemon"}
    values: 3x30
  alert_rule_test:
  - eval_time: 15m
    alertname: GcDaemonRequestsFail
    exp_alerts:
    - exp_labels: { severity: warning }
      exp_annotations:
        summary: The API server does not answer or refuses 50% of gc-daemon's requests.
  - eval_time: 15m
    alertname: GcDaemonObjectsFail
    exp_alerts:
    - exp_labels: { severity: warning }
      exp_annotations:
        summary: gc-daemon fails again and again to process 3 objects. /status names them, and the reason.

- name: a watch cache is stalled
  interval: 1m
  input_series:
  - series: gc_watch_cache_stalled{job="gc-daemon"}
    values: 0x5 2x10 0x10
  alert_rule_test:
  - eval_time: 15m
    alertname: GcDaemonWatchCacheStalled
    exp_alerts:
    - exp_labels: { severity: warning }
      exp_annotations:
        summary: The API server's watch cache of 2 resources is stalled, so their changes are not noticed.
  - eval_time: 20m
    alertname: GcDaemonWatchCacheStalled

- name: a dry run would have held a deletion
  interval: 1m
  input_series:
  - series: gc_dry_run_held_cascades_total{job="gc-daemon"}
    values: 0x10 1x50
  alert_rule_test:
  - eval_time: 10m
    alertname: GcDaemonWouldHaveHeld
  - eval_time: 11m
    alertname: GcDaemonWouldHaveHeld
    exp_alerts:
    - exp_labels: { severity: warning }
      exp_annotations:
        summary: --cascade-limit would have held a deletion, but this is a dry run, so nothing was held. Run 'kubectl gc deleted'.
  - eval_time: 30m
    alertname: GcDaemonWouldHaveHeld

- name: two instances observe a namespace with 5,500 objects and three claims
  interval: 1m
  input_series:
  - series: gc_observed_cascades_total{job="gc-daemon", instance="a", cause="namespace", over="0"}
    values: 0x10 1x50
  - series: gc_observed_cascades_total{job="gc-daemon", instance="a", cause="namespace", over="10"}
    values: 0x10 1x50
  - series: gc_observed_cascades_total{job="gc-daemon", instance="a", cause="namespace", over="100"}
    values: 0x10 1x50
  - series: gc_observed_cascades_total{job="gc-daemon", instance="a", cause="namespace", over="1000"}
    values: 0x10 1x50
  - series: gc_observed_cascades_total{job="gc-daemon", instance="b", cause="namespace", over="0"}
    values: 0x10 1x50
  - series: gc_observed_cascades_total{job="gc-daemon", instance="b", cause="namespace", over="10"}
    values: 0x10 1x50
  - series: gc_observed_cascades_total{job="gc-daemon", instance="b", cause="namespace", over="100"}
    values: 0x10 1x50
  - series: gc_observed_cascades_total{job="gc-daemon", instance="b", cause="namespace", over="1000"}
    values: 0x10 1x50
  - series: gc_observed_deletions_total{job="gc-daemon", instance="a", cause="namespace", type="other"}
    values: 0x10 5500x50
  - series: gc_observed_deletions_total{job="gc-daemon", instance="a", cause="namespace", type="persistentvolumeclaims"}
    values: 0x10 3x50
  - series: gc_observed_data_deletions_total{job="gc-daemon", instance="a", cause="namespace", type="persistentvolumeclaims", over="0"}
    values: 0x10 1x50
  - series: gc_observed_data_deletions_total{job="gc-daemon", instance="b", cause="namespace", type="persistentvolumeclaims", over="0"}
    values: 0x10 1x50
  alert_rule_test:
  - eval_time: 10m
    alertname: GcDaemonNamespaceDeleted
  - eval_time: 11m
    alertname: GcDaemonNamespaceDeleted
    exp_alerts:
    - exp_labels: { severity: warning }
      exp_annotations:
        summary: A namespace was deleted with its contents. Run 'kubectl gc deleted'.
  - eval_time: 11m
    alertname: GcDaemonDataDeleted
    exp_alerts:
    - exp_labels: { severity: warning, cause: namespace, type: persistentvolumeclaims }
      exp_annotations:
        summary: Some persistentvolumeclaims were deleted with their namespace. Run 'kubectl gc deleted'.
  - eval_time: 11m
    alertname: GcDaemonMassDeletion
  - eval_time: 30m
    alertname: GcDaemonNamespaceDeleted

- name: a definition with one object, and an owner with 2,000
  interval: 1m
  input_series:
  - series: gc_observed_cascades_total{job="gc-daemon", instance="a", cause="definition", over="0"}
    values: 0x10 1x50
  - series: gc_observed_cascades_total{job="gc-daemon", instance="a", cause="owner", over="1000"}
    values: 0x10 1x50
  alert_rule_test:
  - eval_time: 11m
    alertname: GcDaemonDefinitionDeleted
    exp_alerts:
    - exp_labels: { severity: warning }
      exp_annotations:
        summary: A CustomResourceDefinition was deleted with its objects. Run 'kubectl gc deleted'.
  - eval_time: 11m
    alertname: GcDaemonLargeOwnerDeleted
    exp_alerts:
    - exp_labels: { severity: warning }
      exp_annotations:
        summary: An owner was deleted with more than 1,000 dependents. Run 'kubectl gc deleted'.

- name: empty namespaces, rollouts, finished Jobs and ephemeral volumes
  interval: 1m
  input_series:
  - series: gc_observed_cascades_total{job="gc-daemon", instance="a", cause="namespace", over="0"}
    values: 0+1x30
  - series: gc_observed_cascades_total{job="gc-daemon", instance="a", cause="owner", over="100"}
    values: 0+1x30
  - series: gc_observed_deletions_total{job="gc-daemon", instance="a", cause="owner", type="transient"}
    values: 0+1000x30
  - series: gc_observed_deletions_total{job="gc-daemon", instance="a", cause="direct", type="transient"}
    values: 0+1000x30
  - series: gc_observed_data_deletions_total{job="gc-daemon", instance="a", cause="owner", type="persistentvolumeclaims", over="0"}
    values: 0x30
  - series: gc_observed_deletions_total{job="gc-daemon", instance="a", cause="owner", type="other"}
    values: 0+50x30
  alert_rule_test:
  - eval_time: 20m
    alertname: GcDaemonNamespaceDeleted
  - eval_time: 20m
    alertname: GcDaemonLargeOwnerDeleted
  - eval_time: 20m
    alertname: GcDaemonDataDeleted
  - eval_time: 20m
    alertname: GcDaemonMassDeletion

- name: CI deletes small namespaces all day, and then somebody deletes a larger one
  interval: 5m
  input_series:
  - series: gc_observed_cascades_total{job="gc-daemon", instance="a", cause="namespace", over="10"}
    values: 0+1x150
  - series: gc_observed_cascades_total{job="gc-daemon", instance="a", cause="namespace", over="100"}
    values: 0x120 1x30
  - series: gc_observed_data_deletions_total{job="gc-daemon", instance="a", cause="namespace", type="persistentvolumeclaims", over="0"}
    values: 0+1x150
  - series: gc_observed_data_deletions_total{job="gc-daemon", instance="a", cause="namespace", type="persistentvolumeclaims", over="10"}
    values: 0x120 1x30
  alert_rule_test:
  - eval_time: 9h
    alertname: GcDaemonNamespaceDeleted
  - eval_time: 9h
    alertname: GcDaemonDataDeleted
  - eval_time: 10h6m
    alertname: GcDaemonNamespaceDeleted
    exp_alerts:
    - exp_labels: { severity: warning }
      exp_annotations:
        summary: A namespace was deleted with its contents. Run 'kubectl gc deleted'.
  - eval_time: 10h6m
    alertname: GcDaemonDataDeleted
    exp_alerts:
    - exp_labels: { severity: warning, cause: namespace, type: persistentvolumeclaims }
      exp_annotations:
        summary: Some persistentvolumeclaims were deleted with their namespace. Run 'kubectl gc deleted'.

- name: helm uninstall deletes a claim and its volume, while CI deletes claims with their namespaces
  interval: 5m
  input_series:
  - series: gc_observed_data_deletions_total{job="gc-daemon", instance="a", cause="namespace", type="persistentvolumeclaims", over="0"}
    values: 0+1x150
  - series: gc_observed_data_deletions_total{job="gc-daemon", instance="a", cause="direct", type="persistentvolumeclaims", over="0"}
    values: 0x120 1x30
  - series: gc_observed_data_deletions_total{job="gc-daemon", instance="a", cause="direct", type="persistentvolumes", over="0"}
    values: 0x120 1x30
  alert_rule_test:
  - eval_time: 10h
    alertname: GcDaemonDataDeleted
  - eval_time: 10h6m
    alertname: GcDaemonDataDeleted
    exp_alerts:
    - exp_labels: { severity: warning, cause: direct, type: persistentvolumeclaims }
      exp_annotations:
        summary: Some persistentvolumeclaims were deleted directly. Run 'kubectl gc deleted'.
    - exp_labels: { severity: warning, cause: direct, type: persistentvolumes }
      exp_annotations:
        summary: Some persistentvolumes were deleted directly. Run 'kubectl gc deleted'.
  - eval_time: 10h30m
    alertname: GcDaemonDataDeleted

- name: an earlier accident does not hide the next
  interval: 5m
  input_series:
  - series: gc_observed_cascades_total{job="gc-daemon", instance="a", cause="namespace", over="10"}
    values: 0x12 20x100 21x20
  alert_rule_test:
  - eval_time: 9h31m
    alertname: GcDaemonNamespaceDeleted
    exp_alerts:
    - exp_labels: { severity: warning }
      exp_annotations:
        summary: A namespace was deleted with its contents. Run 'kubectl gc deleted'.

- name: 3,000 objects are deleted one by one
  interval: 1m
  input_series:
  - series: gc_observed_deletions_total{job="gc-daemon", instance="a", cause="direct", type="other"}
    values: 0x10 0+300x10 3000x20
  - series: gc_observed_deletions_total{job="gc-daemon", instance="b", cause="direct", type="other"}
    values: 0x10 0+300x10 3000x20
  alert_rule_test:
  - eval_time: 21m
    alertname: GcDaemonMassDeletion
    exp_alerts:
    - exp_labels: { severity: warning }
      exp_annotations:
        summary: About 3k objects were deleted in ten minutes, not counting Pods and Jobs. Run 'kubectl gc deleted'.

- name: a busy cluster deletes 2,000 objects in ten minutes, and then 10,000
  interval: 1m
  input_series:
  - series: gc_observed_deletions_total{job="gc-daemon", instance="a", cause="owner", type="other"}
    values: 0+200x180 37000+1000x20
  alert_rule_test:
  - eval_time: 3h
    alertname: GcDaemonMassDeletion
  - eval_time: 3h15m
    alertname: GcDaemonMassDeletion
    exp_alerts:
    - exp_labels: { severity: warning }
      exp_annotations:
        summary: About 10k objects were deleted in ten minutes, not counting Pods and Jobs. Run 'kubectl gc deleted'.

- name: the trash keeps 2 TiB, and then cannot write
  interval: 1m
  input_series:
  - series: gc_kept_volume_bytes{job="gc-daemon-trash"}
    values: 2199023255552x40
  - series: gc_trash_unrecorded_resources{job="gc-daemon-trash"}
    values: 0x20 50x20
  alert_rule_test:
  - eval_time: 20m
    alertname: GcDaemonManyKeptVolumes
    exp_alerts:
    - exp_labels: { severity: warning }
      exp_annotations:
        summary: Volumes of 2TiB are kept although their claims are gone.
  - eval_time: 20m
    alertname: GcDaemonTrashIncomplete
  - eval_time: 40m
    alertname: GcDaemonTrashIncomplete
    exp_alerts:
    - exp_labels: { severity: warning }
      exp_annotations:
        summary: Deleted objects do not reach the trash.

- name: the admission policy of the trash takes a minute to work, and is removed later
  interval: 1m
  input_series:
  - series: gc_volumes_not_kept{job="gc-daemon-trash-volumes"}
    values: 1 1 0x10 1x10
  alert_rule_test:
  - eval_time: 10m
    alertname: GcDaemonVolumesNotKept
  - eval_time: 20m
    alertname: GcDaemonVolumesNotKept
    exp_alerts:
    - exp_labels: { severity: warning }
      exp_annotations:
        summary: The trash does not keep the volumes of deleted claims, because its admission policy does not work.

- name: an upgrade takes the protection of a class away, and the administrator accepts that
  interval: 1m
  input_series:
  - series: gc_volumes_no_longer_kept{job="gc-daemon-trash", storage_class="nas"}
    values: 3x10 stale
  alert_rule_test:
  - eval_time: 10m
    alertname: GcDaemonVolumesNoLongerKept
    exp_alerts:
    - exp_labels: { severity: warning, storage_class: nas }
      exp_annotations:
        summary: >-
          The trash no longer keeps volumes of the storage class nas. Only if no later volume can get their storage, add
          the class to --keep-volumes-classes, as in '*,nas'.
  - eval_time: 15m
    alertname: GcDaemonVolumesNoLongerKept

- name: only an observer runs
  interval: 1m
  input_series:
  - series: gc_dry_run_garbage_objects{job="gc-daemon", instance="a"}
    values: 0 2x15
  - series: gc_observed_deletions_total{job="gc-daemon", instance="a", cause="owner", type="other"}
    values: 0x16
  alert_rule_test:
  - eval_time: 15m
    alertname: GcDaemonGarbageStays
    exp_alerts:
    - exp_labels: { severity: warning }
      exp_annotations:
        summary: Nothing deletes 2 objects whose owners were deleted. gc-daemon only observes; check that a garbage collector runs.

- name: only an observer runs, and somebody deletes a little garbage
  interval: 1m
  input_series:
  - series: gc_dry_run_garbage_objects{job="gc-daemon", instance="a"}
    values: 100-2x15
  - series: gc_observed_deletions_total{job="gc-daemon", instance="a", cause="owner", type="other"}
    values: 0+2x15
  alert_rule_test:
  - eval_time: 15m
    alertname: GcDaemonGarbageStays
    exp_alerts:
    - exp_labels: { severity: warning }
      exp_annotations:
        summary: Nothing deletes 70 objects whose owners were deleted. gc-daemon only observes; check that a garbage collector runs.

- name: the built-in collector works off a backlog of terminating objects
  interval: 1m
  input_series:
  - series: gc_dry_run_garbage_objects{job="gc-daemon", instance="a"}
    values: 50000-1200x15
  - series: gc_observed_deletions_total{job="gc-daemon", instance="a", cause="owner", type="other"}
    values: 0x15
  alert_rule_test:
  - eval_time: 15m
    alertname: GcDaemonGarbageStays

- name: the built-in collector works, but its backlog grows
  interval: 1m
  input_series:
  - series: gc_dry_run_garbage_objects{job="gc-daemon", instance="a"}
    values: 1000+500x15
  - series: gc_observed_deletions_total{job="gc-daemon", instance="a", cause="owner", type="other"}
    values: 0+1200x15
  alert_rule_test:
  - eval_time: 15m
    alertname: GcDaemonGarbageStays

- name: the built-in collector is away for some minutes
  interval: 1m
  input_series:
  - series: gc_dry_run_garbage_objects{job="gc-daemon", instance="a"}
    values: 0x8 5x7
  - series: gc_observed_deletions_total{job="gc-daemon", instance="a", cause="owner", type="other"}
    values: 0x16
  alert_rule_test:
  - eval_time: 15m
    alertname: GcDaemonGarbageStays
