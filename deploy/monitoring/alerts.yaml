# Alert rules for Prometheus. docs/alerts.md has a section for each alert: what it means and what to do.
#
# The rules expect the label job="gc-daemon", which docs/operating.md sets. promtool checks and tests them:
#
#   promtool check rules deploy/monitoring/alerts.yaml
#   promtool test rules deploy/monitoring/alerts-test.yaml
groups:
- name: gc-daemon
  rules:
  - alert: GcDaemonDown
    expr: absent(up{job="gc-daemon"} == 1) unless on () min(last_over_time(gc_dry_run{job="gc-daemon"}[7d])) == 1
    for: 5m
    labels:
      severity: critical
    annotations:
      summary: No instance of gc-daemon answers. Dependents of deleted objects stay.
  - alert: GcDaemonObserverDown
    expr: absent(up{job="gc-daemon"} == 1) and on () min(last_over_time(gc_dry_run{job="gc-daemon"}[7d])) == 1
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: The dry run of gc-daemon does not answer. Deletions are not observed.
  # `unless` leaves out a backlog that another collector is working off. A few deletions prove nothing, because people
  # and other controllers delete garbage too.
  - alert: GcDaemonGarbageStays
    expr: |
      max(gc_dry_run_garbage_objects{job="gc-daemon"}) > 0
      unless min(delta(gc_dry_run_garbage_objects{job="gc-daemon"}[5m])) <= -50
      unless max(sum by (instance) (increase(gc_observed_deletions_total{job="gc-daemon", cause="owner"}[5m]))) >= 50
    for: 10m
    labels:
      severity: warning
    annotations:
      summary: Nothing deletes {{ $value }} objects whose owners were deleted. gc-daemon only observes; check that a garbage collector runs.
  - alert: GcDaemonNoLeader
    expr: max(leader_election_master_status{job="gc-daemon"}) == 0
    for: 2m
    labels:
      severity: critical
    annotations:
      summary: No instance of gc-daemon leads. Dependents of deleted objects stay.
  - alert: GcDaemonPermissionsMissing
    expr: max by (instance) (gc_permissions_missing{job="gc-daemon"}) > 0
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: gc-daemon at {{ $labels.instance }} may not delete or patch pods. While it leads, garbage stays.
  - alert: GcDaemonQueueSlow
    expr: |
      histogram_quantile(0.99, sum by (name, le) (
        rate(workqueue_queue_duration_seconds_bucket{job="gc-daemon", name=~"garbage_collector_attempt_to_.*"}[10m])
      )) >= 10
    for: 10m
    labels:
      severity: warning
    annotations:
      summary: Objects wait for more than ten seconds in the queue {{ $labels.name }}.
  - alert: GcDaemonRequestsFail
    expr: |
      sum(
        rate(gc_requests_total{job="gc-daemon", code=~"<error>|401|403|429|5.."}[10m])
          or rate(gc_requests_total{job="gc-daemon", verb="DELETE", code!~"200|404|409"}[10m])
      ) / sum(rate(gc_requests_total{job="gc-daemon"}[10m])) > 0.1
    for: 10m
    labels:
      severity: warning
    annotations:
      summary: The API server does not answer or refuses {{ $value | humanizePercentage }} of gc-daemon's requests.
  - alert: GcDaemonCertificateExpires
    expr: min by (instance) (gc_client_certificate_expiration_timestamp_seconds{job="gc-daemon"}) - time() < 14 * 86400
    for: 10m
    labels:
      severity: warning
    annotations:
      summary: The client certificate of gc-daemon at {{ $labels.instance }} expires within 14 days, or has expired.
  - alert: GcDaemonObjectsFail
    expr: max(gc_failing_objects{job="gc-daemon"}) > 0
    for: 10m
    labels:
      severity: warning
    annotations:
      summary: gc-daemon fails again and again to process {{ $value }} objects. /status names them, and the reason.
  - alert: GcDaemonResourceNotListed
    expr: max by (group, version, resource) (gc_kind_synced{job="gc-daemon"}) == 0
    for: 15m
    labels:
      severity: warning
    annotations:
      summary: gc-daemon cannot list {{ $labels.resource }}{{ with $labels.group }}.{{ . }}{{ end }}.
  - alert: GcDaemonResourceNotServed
    expr: max(gc_kinds_missing{job="gc-daemon"}) > 0
    for: 15m
    labels:
      severity: warning
    annotations:
      summary: The API server does not serve {{ $value }} resources that are defined.
  - alert: GcDaemonResourceTimesOut
    expr: max(gc_unanswering_resources{job="gc-daemon"}) > 0
    for: 15m
    labels:
      severity: warning
    annotations:
      summary: Requests for {{ $value }} resources are not answered in time.
  - alert: GcDaemonWatchCacheStalled
    expr: max(gc_watch_cache_stalled{job="gc-daemon"}) > 0
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: The API server's watch cache of {{ $value }} resources is stalled, so their changes are not noticed.
  - alert: GcDaemonOrphaningWaits
    expr: max(gc_orphaning_owners_waiting{job="gc-daemon"}) > 0
    for: 15m
    labels:
      severity: warning
    annotations:
      summary: "{{ $value }} owners that were deleted with the policy Orphan stay, because a resource cannot be listed."
  - alert: GcDaemonMalformedObjects
    expr: max(gc_malformed_objects{job="gc-daemon"}) > 0
    for: 15m
    labels:
      severity: info
    annotations:
      summary: gc-daemon never deletes {{ $value }} objects, because their metadata cannot be read in full.
  - alert: GcDaemonContradictoryAnswers
    expr: sum(increase(gc_absence_unconfirmed_total{job="gc-daemon"}[1h])) > 0
    labels:
      severity: warning
    annotations:
      summary: The API server says that owners do not exist although a watch has shown them. Nothing was deleted.
  - alert: GcDaemonLargeCascade
    expr: max(gc_held_cascades{job="gc-daemon"}) > 0
    labels:
      severity: warning
    annotations:
      summary: gc-daemon holds {{ $value }} deletions that exceed --cascade-limit. Run 'kubectl gc held', and keep or confirm each.
  - alert: GcDaemonWouldHaveHeld
    expr: sum(increase(gc_dry_run_held_cascades_total{job="gc-daemon"}[15m])) > 0
    labels:
      severity: warning
    annotations:
      summary: --cascade-limit would have held a deletion, but this is a dry run, so nothing was held. Run 'kubectl gc deleted'.
  # In the next four rules, `unless` leaves out what is routine in this cluster: deletions of a type and size that have
  # occurred in five different hours of the last week.
  - alert: GcDaemonNamespaceDeleted
    expr: |
      count(
        max by (over) (increase(gc_observed_cascades_total{job="gc-daemon", cause="namespace", over!="0"}[15m])) > 0
        unless count_over_time((
          max by (over) (increase(gc_observed_cascades_total{job="gc-daemon", cause="namespace", over=~"10|100"}[1h])) > 0
        )[7d:1h] offset 1h) >= 5
      )
    labels:
      severity: warning
    annotations:
      summary: A namespace was deleted with its contents. Run 'kubectl gc deleted'.
  - alert: GcDaemonDefinitionDeleted
    expr: |
      count(
        max by (over) (increase(gc_observed_cascades_total{job="gc-daemon", cause="definition"}[15m])) > 0
        unless count_over_time((
          max by (over) (increase(gc_observed_cascades_total{job="gc-daemon", cause="definition", over=~"0|10|100"}[1h])) > 0
        )[7d:1h] offset 1h) >= 5
      )
    labels:
      severity: warning
    annotations:
      summary: A CustomResourceDefinition was deleted with its objects. Run 'kubectl gc deleted'.
  - alert: GcDaemonLargeOwnerDeleted
    expr: |
      count(
        max by (over) (increase(gc_observed_cascades_total{job="gc-daemon", cause="owner", over=~"1000|10000"}[15m])) > 0
        unless count_over_time((
          max by (over) (increase(gc_observed_cascades_total{job="gc-daemon", cause="owner", over=~"1000|10000"}[1h])) > 0
        )[7d:1h] offset 1h) >= 5
      )
    labels:
      severity: warning
    annotations:
      summary: An owner was deleted with more than 1,000 dependents. Run 'kubectl gc deleted'.
  - alert: GcDaemonDataDeleted
    expr: |
      count by (cause, type) (
        max by (cause, type, over) (increase(gc_observed_data_deletions_total{job="gc-daemon"}[15m])) > 0
        unless count_over_time((
          max by (cause, type, over) (increase(gc_observed_data_deletions_total{job="gc-daemon", over=~"0|10|100"}[1h])) > 0
        )[7d:1h] offset 1h) >= 5
      )
    labels:
      severity: warning
    annotations:
      summary: Some {{ $labels.type }} were deleted {{ if eq $labels.cause "direct" }}directly{{ else }}with their {{ $labels.cause }}{{ end }}. Run 'kubectl gc deleted'.
  # `unless` leaves out up to twice as many deletions as in the busy periods of the last week.
  - alert: GcDaemonMassDeletion
    expr: |
      max(sum by (instance) (increase(gc_observed_deletions_total{job="gc-daemon", cause=~"direct|owner", type!="transient"}[10m]))) > 1000
      unless
      max(sum by (instance) (increase(gc_observed_deletions_total{job="gc-daemon", cause=~"direct|owner", type!="transient"}[10m])))
        <= 2 * quantile_over_time(0.995,
          max(sum by (instance) (increase(gc_observed_deletions_total{job="gc-daemon", cause=~"direct|owner", type!="transient"}[10m])))[7d:10m] offset 1h)
    labels:
      severity: warning
    annotations:
      summary: About {{ $value | humanize }} objects were deleted in ten minutes, not counting Pods and Jobs. Run 'kubectl gc deleted'.
  - alert: GcDaemonManyDeletions
    expr: sum(increase(gc_deletes_total{job="gc-daemon"}[10m])) > 5000
    labels:
      severity: warning
    annotations:
      summary: gc-daemon has deleted {{ $value | humanize }} objects in ten minutes. Run 'kubectl gc deleted'.
  - alert: GcDaemonJobsNotDeleted
    expr: max by (profile) (gc_ttl_jobs{job="gc-daemon", state="retrying"}) > 0
    for: 30m
    labels:
      severity: warning
    annotations:
      summary: "{{ $value }} finished objects of {{ $labels.profile }} cannot be deleted."
  - alert: GcDaemonConfigOutdated
    expr: max(gc_config_outdated{job="gc-daemon"}) > 0
    for: 15m
    labels:
      severity: warning
    annotations:
      summary: The configuration file of gc-daemon has changes that are not in effect.
  - alert: GcDaemonManyKeptVolumes
    expr: max(gc_kept_volume_bytes{job=~"gc-daemon(-trash(-volumes)?)?"}) > 2^40
    for: 15m
    labels:
      severity: warning
    annotations:
      summary: Volumes of {{ $value | humanize1024 }}B are kept although their claims are gone.
  - alert: GcDaemonVolumesNotKept
    expr: max(gc_volumes_not_kept{job=~"gc-daemon(-trash(-volumes)?)?"}) > 0
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: The trash does not keep the volumes of deleted claims, because its admission policy does not work.
  - alert: GcDaemonVolumesNoLongerKept
    expr: max by (storage_class) (gc_volumes_no_longer_kept{job=~"gc-daemon(-trash(-volumes)?)?"}) > 0
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: >-
        The trash no longer keeps volumes of the storage class {{ $labels.storage_class }}. Only if no later volume can
        get their storage, add the class to --keep-volumes-classes, as in '*,{{ $labels.storage_class }}'.
  - alert: GcDaemonTrashIncomplete
    expr: max(gc_trash_unrecorded_resources{job=~"gc-daemon(-trash)?"}) > 0 or max(up{job="gc-daemon-trash"}) == 0
    for: 15m
    labels:
      severity: warning
    annotations:
      summary: Deleted objects do not reach the trash.
