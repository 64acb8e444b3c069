# Alert rules for Prometheus. docs/alerts.md has a section for each alert: what it means and what to do.
#
# One event causes one alert: a rule that reads ALERTS is silent while an earlier rule reports its cause. So keep the
# rules in one group, and in this order.
#
# The rules expect the label job="gc-daemon", which docs/operating.md sets. promtool checks and tests them:
#
#   promtool check rules deploy/monitoring/alerts.yaml
#   promtool test rules deploy/monitoring/alerts-test.yaml
groups:
- name: gc-daemon
  rules:
  # An instance collects if it leads, or if it has neither leader election nor --dry-run. `unless` leaves out a cluster
  # that has had only observers for a week.
  - alert: GcDaemonDown
    expr: |
      absent(
        leader_election_master_status{job="gc-daemon", name!~".*-trash"} == 1
        or (gc_dry_run{job="gc-daemon"} == 0 unless on (instance) leader_election_master_status{job="gc-daemon"})
      )
      unless on () min(last_over_time(gc_dry_run{job="gc-daemon"}[7d])) == 1
    for: 5m
    labels:
      severity: critical
    annotations:
      summary: No instance of gc-daemon collects. Dependents of deleted objects stay.
      runbook_url: docs/alerts.md#gcdaemondown
  - alert: GcDaemonInstanceDown
    expr: |
      (
        max by (instance) (up{job="gc-daemon"}) == 0
        or absent(up{job="gc-daemon"})
        or sum by (instance) (rate(rest_client_requests_total{job="gc-daemon", code=~"<error>|401"}[5m]))
          / sum by (instance) (rate(rest_client_requests_total{job="gc-daemon"}[5m])) > 0.5
      )
      unless on () ALERTS{alertname="GcDaemonDown"}
    for: 10m
    labels:
      severity: warning
    annotations:
      summary: gc-daemon{{ with $labels.instance }} at {{ . }}{{ end }} does not answer, or cannot use the API server.
      runbook_url: docs/alerts.md#gcdaemoninstancedown
  - alert: GcDaemonSettingsDiffer
    expr: max(gc_settings_differing{job=~"gc-daemon(-trash(-volumes)?)?"}) > 0
    for: 10m
    labels:
      severity: warning
    annotations:
      summary: The instances of gc-daemon differ in settings that protect data, so what is deleted depends on who leads.
      runbook_url: docs/alerts.md#gcdaemonsettingsdiffer
  - alert: GcDaemonConfigOutdated
    expr: max(gc_config_outdated{job="gc-daemon"}) > 0
    for: 15m
    labels:
      severity: warning
    annotations:
      summary: The configuration file of gc-daemon has changes that are not in effect.
      runbook_url: docs/alerts.md#gcdaemonconfigoutdated
  - alert: GcDaemonPermissionsMissing
    expr: max by (instance) (gc_permissions_missing{job="gc-daemon"}) > 0
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: gc-daemon at {{ $labels.instance }} may not delete or patch pods. While it leads, garbage stays.
      runbook_url: docs/alerts.md#gcdaemonpermissionsmissing
  - alert: GcDaemonCertificateExpires
    expr: min by (instance) (gc_client_certificate_expiration_timestamp_seconds{job="gc-daemon"}) - time() < 14 * 86400
    for: 10m
    labels:
      severity: warning
    annotations:
      summary: The client certificate of gc-daemon at {{ $labels.instance }} expires within 14 days, or has expired.
      runbook_url: docs/alerts.md#gcdaemoncertificateexpires
  # Each reason can cause those after it, so `or on ()` reports only the first.
  - alert: GcDaemonDegraded
    expr: |
      (
        label_replace(
          max(gc_kind_synced{job="gc-daemon"} == 0 unless on (group, version, resource) gc_kind_synced{job="gc-daemon"} == 1)
          or max(gc_kinds_missing{job="gc-daemon"}) > 0
          or max(gc_unanswering_resources{job="gc-daemon"}) > 0
          or max(gc_watch_cache_stalled{job="gc-daemon"}) > 0
          or max(gc_orphaning_owners_waiting{job="gc-daemon"}) > 0,
          "reason", "resources", "", "")
        or on () label_replace(
          max(gc_failing_objects{job="gc-daemon"} unless on (instance) gc_permissions_missing{job="gc-daemon"} > 0) > 0
          or max(gc_ttl_jobs{job="gc-daemon", state="retrying"}) > 0,
          "reason", "objects", "", "")
        or on () label_replace(
          max(histogram_quantile(0.99, sum by (name, le) (
            rate(workqueue_queue_duration_seconds_bucket{job="gc-daemon", name=~"garbage_collector_attempt_to_.*"}[5m])
          )) >= 10),
          "reason", "queue", "", "")
      )
      unless on () ALERTS{alertname="GcDaemonDown"}
    for: 10m
    labels:
      severity: warning
    annotations:
      summary: >-
        Some garbage stays, because
        {{ if eq $labels.reason "resources" }}the API server does not serve some resources properly
        {{- else if eq $labels.reason "objects" }}requests for some objects keep failing
        {{- else }}objects wait for more than ten seconds in a queue{{ end }}.
      runbook_url: docs/alerts.md#gcdaemondegraded
  # The first two `unless` leave out a backlog that another collector is working off. A few deletions prove nothing,
  # because people and other controllers delete garbage too.
  - alert: GcDaemonGarbageStays
    expr: |
      max(gc_dry_run_garbage_objects{job="gc-daemon"}) > 0
      unless min(delta(gc_dry_run_garbage_objects{job="gc-daemon"}[5m])) <= -50
      unless max(sum by (instance) (increase(gc_observed_deletions_total{job="gc-daemon", cause="owner"}[5m]))) >= 50
      unless max(gc_held_cascades{job="gc-daemon"}) > 0
      unless on () ALERTS{alertname="GcDaemonDown"}
    for: 10m
    labels:
      severity: warning
    annotations:
      summary: Nothing deletes {{ $value }} objects whose owners were deleted. /status of the dry run names them.
      runbook_url: docs/alerts.md#gcdaemongarbagestays
  - alert: GcDaemonMalformedObjects
    expr: max(gc_malformed_objects{job="gc-daemon"}) > 0
    for: 15m
    labels:
      severity: info
    annotations:
      summary: gc-daemon never deletes {{ $value }} objects, because their metadata cannot be read in full.
      runbook_url: docs/alerts.md#gcdaemonmalformedobjects
  - alert: GcDaemonContradictoryAnswers
    expr: |
      sum(increase(gc_absence_unconfirmed_total{job="gc-daemon"}[1h])) > 0
      unless max(max_over_time(gc_watch_cache_stalled{job="gc-daemon"}[1h])) > 0
    labels:
      severity: warning
    annotations:
      summary: The API server says that owners do not exist although a watch has shown them. Nothing was deleted.
      runbook_url: docs/alerts.md#gcdaemoncontradictoryanswers
  - alert: GcDaemonLargeCascade
    expr: max(gc_held_cascades{job="gc-daemon"}) > 0
    labels:
      severity: warning
    annotations:
      summary: gc-daemon holds {{ $value }} deletions that exceed --cascade-limit. Run 'kubectl gc held', and keep or confirm each.
      runbook_url: docs/alerts.md#gcdaemonlargecascade
  # In the next two rules, `unless count_over_time` leaves out what is routine in this cluster: deletions of a type and
  # size that have occurred in five different hours of the last week.
  - alert: GcDaemonDataDeleted
    expr: |
      count(
        max by (cause, type, over) (increase(gc_observed_data_deletions_total{job="gc-daemon"}[15m])) > 0
        unless count_over_time((
          max by (cause, type, over) (increase(gc_observed_data_deletions_total{job="gc-daemon", over=~"0|10|100"}[1h])) > 0
        )[7d:1h] offset 1h) >= 5
      )
      * on () group_left (reason) (
        label_replace(group(increase(gc_held_objects_deleted_total{job="gc-daemon"}[15m]) > 0), "reason", "held", "", "")
        or on () vector(1)
      )
    labels:
      severity: warning
    annotations:
      summary: >-
        Claims or volumes were deleted, or a deletion took namespaces or definitions along.
        {{- if $labels.reason }} Another client has deleted objects that gc-daemon held; check that the built-in garbage
        collector is off.{{ end }}
        Run 'kubectl gc deleted -A', on a node with --daemon=http://127.0.0.1:10262.
      runbook_url: docs/alerts.md#gcdaemondatadeleted
  # Its window is shorter than that of GcDaemonDataDeleted, so that it does not fire when that alert ends.
  - alert: GcDaemonLargeDeletion
    expr: |
      count(
        (
          max by (cause, over) (
            increase(gc_observed_cascades_total{job="gc-daemon", cause="namespace", over!="0"}[10m])
            or increase(gc_observed_cascades_total{job="gc-daemon", cause="definition"}[10m])
            or increase(gc_observed_cascades_total{job="gc-daemon", cause="owner", over=~"1000|10000"}[10m])
          ) > 0
          unless count_over_time((
            max by (cause, over) (
              increase(gc_observed_cascades_total{job="gc-daemon", over=~"0|10|100"}[1h])
              or increase(gc_observed_cascades_total{job="gc-daemon", cause="owner"}[1h])
            ) > 0
          )[7d:1h] offset 1h) >= 5
        )
        or (
          max(sum by (instance) (increase(gc_observed_deletions_total{job="gc-daemon", cause=~"direct|owner", type!="transient"}[10m]))) > 1000
          unless
          max(sum by (instance) (increase(gc_observed_deletions_total{job="gc-daemon", cause=~"direct|owner", type!="transient"}[10m])))
            <= 2 * quantile_over_time(0.995,
              max(sum by (instance) (increase(gc_observed_deletions_total{job="gc-daemon", cause=~"direct|owner", type!="transient"}[10m])))[7d:10m] offset 1h)
        )
        or sum(increase(gc_deletes_total{job="gc-daemon"}[10m])) > 5000
        or (sum(increase(gc_dry_run_held_cascades_total{job="gc-daemon"}[10m])) > 0 unless max(gc_held_cascades{job="gc-daemon"}) > 0)
      )
      unless on () ALERTS{alertname="GcDaemonDataDeleted"}
    labels:
      severity: warning
    annotations:
      summary: >-
        A namespace, a definition or unusually many objects were deleted, or a dry run would have held a deletion.
        Run 'kubectl gc deleted -A', on a node with --daemon=http://127.0.0.1:10262.
      runbook_url: docs/alerts.md#gcdaemonlargedeletion
  - alert: GcDaemonManyKeptVolumes
    expr: max(gc_kept_volume_bytes{job=~"gc-daemon(-trash(-volumes)?)?"}) > 2^40
    for: 15m
    labels:
      severity: warning
    annotations:
      summary: Volumes of {{ $value | humanize1024 }}B are kept although their claims are gone.
      runbook_url: docs/alerts.md#gcdaemonmanykeptvolumes
  - alert: GcDaemonVolumesNotKept
    expr: max(gc_volumes_not_kept{job=~"gc-daemon(-trash(-volumes)?)?"}) > 0
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: The trash does not keep the volumes of deleted claims, because its admission policy does not work.
      runbook_url: docs/alerts.md#gcdaemonvolumesnotkept
  - alert: GcDaemonVolumesNoLongerKept
    expr: max by (storage_class) (gc_volumes_no_longer_kept{job=~"gc-daemon(-trash(-volumes)?)?"}) > 0
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: >-
        The trash no longer keeps volumes of the storage class {{ $labels.storage_class }}. Only if no later volume can
        get their storage, add the class to --keep-volumes-classes, as in '*,{{ $labels.storage_class }}'.
      runbook_url: docs/alerts.md#gcdaemonvolumesnolongerkept
  - alert: GcDaemonTrashIncomplete
    expr: max(gc_trash_unrecorded_resources{job=~"gc-daemon(-trash)?"}) > 0 or max(up{job="gc-daemon-trash"}) == 0
    for: 15m
    labels:
      severity: warning
    annotations:
      summary: Deleted objects do not reach the trash.
      runbook_url: docs/alerts.md#gcdaemontrashincomplete
