# Tests of alerts.yaml: promtool test rules deploy/monitoring/alerts-test.yaml
#
# Each test names all alerts that fire, so that it notices a second alert for one event.
rule_files:
- alerts.yaml
evaluation_interval: 1m
tests:
- name: a healthy pair of instances
  interval: 1m
  input_series:
  - &leader
    series: leader_election_master_status{job="gc-daemon", instance="a", name="gc-daemon"}
    values: 1x220
  - &scraped
    series: up{job="gc-daemon", instance="a"}
    values: 1x220
  - series: up{job="gc-daemon", instance="b"}
    values: 1x60
  - series: leader_election_master_status{job="gc-daemon", instance="b", name="gc-daemon"}
    values: 0x60
  - series: gc_deletes_total{job="gc-daemon", policy="Background"}
    values: 0+100x60
  - series: gc_kind_synced{job="gc-daemon", instance="a", group="", version="v1", resource="pods"}
    values: 1x60
  - series: gc_kind_synced{job="gc-daemon", instance="b", group="", version="v1", resource="pods"}
    values: 0x60
  promql_expr_test:
  - eval_time: 1h
    expr: &firing group by (alertname, instance, reason) (ALERTS{alertstate="firing"})

- name: all three collectors are down, and an observer runs and sees garbage
  interval: 1m
  input_series:
  - series: up{job="gc-daemon", instance="observer"}
    values: 1x40
  - series: gc_dry_run{job="gc-daemon", instance="observer"}
    values: 1x40
  - series: gc_dry_run_garbage_objects{job="gc-daemon", instance="observer"}
    values: 0x10 7x30
  - series: up{job="gc-daemon", instance="a"}
    values: 1x10 0x30
  - series: gc_dry_run{job="gc-daemon", instance="a"}
    values: 0x10 stale
  - series: leader_election_master_status{job="gc-daemon", instance="a", name="gc-daemon"}
    values: 1x10 stale
  - series: up{job="gc-daemon", instance="b"}
    values: 1x10 0x30
  - series: gc_dry_run{job="gc-daemon", instance="b"}
    values: 0x10 stale
  - series: leader_election_master_status{job="gc-daemon", instance="b", name="gc-daemon"}
    values: 0x10 stale
  - series: up{job="gc-daemon", instance="c"}
    values: 1x10 0x30
  - series: gc_dry_run{job="gc-daemon", instance="c"}
    values: 0x10 stale
  - series: leader_election_master_status{job="gc-daemon", instance="c", name="gc-daemon"}
    values: 0x10 stale
  promql_expr_test:
  - eval_time: 10m
    expr: *firing
  - eval_time: 40m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonDown"}', value: 1 }

- name: the pods of the collector are gone, and the trash leads
  interval: 1m
  input_series:
  - series: up{job="gc-daemon", instance="a"}
    values: 1x10 stale
  - series: gc_dry_run{job="gc-daemon", instance="a"}
    values: 0x10 stale
  - series: leader_election_master_status{job="gc-daemon", instance="a", name="gc-daemon"}
    values: 1x10 stale
  - series: up{job="gc-daemon", instance="trash"}
    values: 1x30
  - series: leader_election_master_status{job="gc-daemon", instance="trash", name="gc-daemon-trash"}
    values: 1x30
  promql_expr_test:
  - eval_time: 30m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonDown"}', value: 1 }

- name: nothing was ever scraped
  interval: 1m
  input_series:
  promql_expr_test:
  - eval_time: 20m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonDown"}', value: 1 }

- name: the API server is down, so that neither instance leads
  interval: 1m
  input_series:
  - series: up{job="gc-daemon", instance="a"}
    values: 1x30
  - series: up{job="gc-daemon", instance="b"}
    values: 1x30
  - series: leader_election_master_status{job="gc-daemon", instance="a", name="gc-daemon"}
    values: 1x10 0x20
  - series: leader_election_master_status{job="gc-daemon", instance="b", name="gc-daemon"}
    values: 0x30
  - series: rest_client_requests_total{job="gc-daemon", instance="a", code="<error>"}
    values: 0x10 0+30x20
  - series: gc_kind_synced{job="gc-daemon", instance="a", resource="pods"}
    values: 1x10 0x20
  promql_expr_test:
  - eval_time: 30m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonDown"}', value: 1 }

- name: a single instance collects without leader election
  interval: 1m
  input_series:
  - series: up{job="gc-daemon", instance="a"}
    values: 1x30
  - series: gc_dry_run{job="gc-daemon", instance="a"}
    values: 0x30
  promql_expr_test:
  - eval_time: 30m
    expr: *firing

- name: one standby is down, and the token of another is revoked
  interval: 1m
  input_series:
  - *leader
  - *scraped
  - series: up{job="gc-daemon", instance="b"}
    values: 1x10 0x20
  - series: up{job="gc-daemon", instance="c"}
    values: 1x30
  - series: rest_client_requests_total{job="gc-daemon", instance="c", code="200"}
    values: 0+30x10 300x20
  - series: rest_client_requests_total{job="gc-daemon", instance="c", code="401"}
    values: 0x10 0+30x20
  promql_expr_test:
  - eval_time: 15m
    expr: *firing
  - eval_time: 30m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonInstanceDown", instance="b"}', value: 1 }
    - { labels: '{alertname="GcDaemonInstanceDown", instance="c"}', value: 1 }

- name: the pod of the only observer is gone
  interval: 1m
  input_series:
  - series: up{job="gc-daemon", instance="a"}
    values: 1x10 stale
  - series: gc_dry_run{job="gc-daemon", instance="a"}
    values: 1x10 stale
  promql_expr_test:
  - eval_time: 10m
    expr: *firing
  - eval_time: 30m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonInstanceDown"}', value: 1 }
  alert_rule_test:
  - eval_time: 30m
    alertname: GcDaemonInstanceDown
    exp_alerts:
    - exp_labels: { severity: warning, job: gc-daemon }
      exp_annotations:
        summary: gc-daemon does not answer, or cannot use the API server.
        runbook_url: docs/alerts.md#gcdaemoninstancedown

- name: a rolling restart changes a setting, and later the leader lacks one
  interval: 1m
  input_series:
  - *leader
  - *scraped
  - series: gc_settings_differing{job="gc-daemon", instance="b"}
    values: 1x4 0x10 1x20
  - series: gc_settings_differing{job="gc-daemon", instance="c"}
    values: 1x2 0x12 1x20
  promql_expr_test:
  - eval_time: 12m
    expr: *firing
  - eval_time: 30m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonSettingsDiffer"}', value: 1 }

- name: a certificate has 14 days and 30 minutes left, and is renewed after an hour
  interval: 1m
  input_series:
  - *leader
  - *scraped
  - series: gc_client_certificate_expiration_timestamp_seconds{job="gc-daemon", instance="a"}
    values: 1211400x60 31536000x10
  promql_expr_test:
  - eval_time: 30m
    expr: *firing
  - eval_time: 50m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonCertificateExpires", instance="a"}', value: 1 }
  - eval_time: 65m
    expr: *firing

- name: the leader lacks permissions for twenty minutes
  interval: 1m
  input_series:
  - *leader
  - *scraped
  - series: gc_permissions_missing{job="gc-daemon", instance="a"}
    values: 1x20 0x10
  - series: gc_failing_objects{job="gc-daemon", instance="a"}
    values: 9x20 0x10
  promql_expr_test:
  - eval_time: 2m
    expr: *firing
  - eval_time: 18m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonPermissionsMissing", instance="a"}', value: 1 }
  - eval_time: 25m
    expr: *firing

- name: a conversion webhook is down
  interval: 1m
  input_series:
  - *leader
  - *scraped
  - series: gc_kind_synced{job="gc-daemon", instance="a", group="example.com", version="v1", resource="widgets"}
    values: 0x30
  - series: gc_kind_synced{job="gc-daemon", instance="a", group="example.com", version="v1", resource="gadgets"}
    values: 0x30
  - series: gc_unanswering_resources{job="gc-daemon", instance="a"}
    values: 2x30
  - series: gc_orphaning_owners_waiting{job="gc-daemon", instance="a"}
    values: 2x30
  - series: gc_failing_objects{job="gc-daemon", instance="a"}
    values: 2x30
  - series: workqueue_queue_duration_seconds_bucket{job="gc-daemon", name="garbage_collector_attempt_to_delete", le="10"}
    values: 0x30
  - series: workqueue_queue_duration_seconds_bucket{job="gc-daemon", name="garbage_collector_attempt_to_delete", le="+Inf"}
    values: 0+50x30
  promql_expr_test:
  - eval_time: 30m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonDegraded", reason="resources"}', value: 1 }
  alert_rule_test:
  - eval_time: 30m
    alertname: GcDaemonDegraded
    exp_alerts:
    - exp_labels: { severity: warning, reason: resources }
      exp_annotations:
        summary: Some garbage stays, because the API server does not serve some resources properly.
        runbook_url: docs/alerts.md#gcdaemondegraded

- name: a resource is not listed, and later one is not served
  interval: 1m
  input_series:
  - *leader
  - *scraped
  - series: gc_kind_synced{job="gc-daemon", instance="a", resource="pods"}
    values: 0x15 1x25
  - series: gc_kinds_missing{job="gc-daemon", instance="a"}
    values: 0x20 2x20
  promql_expr_test:
  - eval_time: 15m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonDegraded", reason="resources"}', value: 1 }
  - eval_time: 25m
    expr: *firing
  - eval_time: 40m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonDegraded", reason="resources"}', value: 1 }

- name: a watch cache is stalled
  interval: 1m
  input_series:
  - *leader
  - *scraped
  - series: gc_watch_cache_stalled{job="gc-daemon", instance="a"}
    values: 0x5 2x15 0x10
  - series: gc_absence_unconfirmed_total{job="gc-daemon", instance="a"}
    values: 0x10 1x20
  promql_expr_test:
  - eval_time: 20m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonDegraded", reason="resources"}', value: 1 }
  - eval_time: 30m
    expr: *firing

- name: a policy refuses the deletion of garbage, and later that of Jobs
  interval: 1m
  input_series:
  - *leader
  - *scraped
  - series: gc_failing_objects{job="gc-daemon", instance="a"}
    values: 3x15 0x15
  - series: gc_ttl_jobs{job="gc-daemon", instance="a", profile="jobs.batch", state="retrying"}
    values: 0x15 6x15
  - series: workqueue_queue_duration_seconds_bucket{job="gc-daemon", name="garbage_collector_attempt_to_delete", le="10"}
    values: 0x30
  - series: workqueue_queue_duration_seconds_bucket{job="gc-daemon", name="garbage_collector_attempt_to_delete", le="+Inf"}
    values: 0+50x30
  promql_expr_test:
  - eval_time: 15m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonDegraded", reason="objects"}', value: 1 }
  - eval_time: 30m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonDegraded", reason="objects"}', value: 1 }
  alert_rule_test:
  - eval_time: 15m
    alertname: GcDaemonDegraded
    exp_alerts:
    - exp_labels: { severity: warning, reason: objects }
      exp_annotations:
        summary: Some garbage stays, because requests for some objects keep failing.
        runbook_url: docs/alerts.md#gcdaemondegraded

- name: a queue is slow
  interval: 1m
  input_series:
  - *leader
  - *scraped
  - series: workqueue_queue_duration_seconds_bucket{job="gc-daemon", name="garbage_collector_attempt_to_delete", le="10"}
    values: 0x30
  - series: workqueue_queue_duration_seconds_bucket{job="gc-daemon", name="garbage_collector_attempt_to_delete", le="+Inf"}
    values: 0+50x30
  promql_expr_test:
  - eval_time: 30m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonDegraded", reason="queue"}', value: 1 }
  alert_rule_test:
  - eval_time: 30m
    alertname: GcDaemonDegraded
    exp_alerts:
    - exp_labels: { severity: warning, reason: queue }
      exp_annotations:
        summary: Some garbage stays, because objects wait for more than ten seconds in a queue.
        runbook_url: docs/alerts.md#gcdaemondegraded

- name: three unrelated faults
  interval: 1m
  input_series:
  - *leader
  - *scraped
  - series: gc_malformed_objects{job="gc-daemon", instance="a"}
    values: 5x20
  - series: gc_config_outdated{job="gc-daemon", instance="a"}
    values: 1x20
  - series: gc_absence_unconfirmed_total{job="gc-daemon", instance="a"}
    values: 0x10 1x10
  promql_expr_test:
  - eval_time: 20m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonMalformedObjects"}', value: 1 }
    - { labels: '{alertname="GcDaemonConfigOutdated"}', value: 1 }
    - { labels: '{alertname="GcDaemonContradictoryAnswers"}', value: 1 }

- name: the leader holds a deletion, which an observer sees too
  interval: 1m
  input_series:
  - *leader
  - *scraped
  - series: up{job="gc-daemon", instance="observer"}
    values: 1x40
  - series: gc_dry_run{job="gc-daemon", instance="observer"}
    values: 1x40
  - series: gc_held_cascades{job="gc-daemon", instance="a"}
    values: 0x10 1x20
  - series: gc_dry_run{job="gc-daemon", instance="a"}
    values: 0x30
  - series: gc_dry_run_held_cascades_total{job="gc-daemon", instance="observer"}
    values: 0x10 1x20
  - series: gc_dry_run_garbage_objects{job="gc-daemon", instance="observer"}
    values: 0x10 3x20
  promql_expr_test:
  - eval_time: 12m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonLargeCascade"}', value: 1 }
  - eval_time: 30m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonLargeCascade"}', value: 1 }

- name: an owner with 6,000 objects and a claim is deleted, which an observer would have held
  interval: 1m
  input_series:
  - *leader
  - *scraped
  - series: gc_observed_cascades_total{job="gc-daemon", instance="a", cause="owner", over="1000"}
    values: 0x11 1x30
  - series: gc_observed_deletions_total{job="gc-daemon", instance="a", cause="owner", type="other"}
    values: 0x10 500 3000 6000x30
  - series: gc_deletes_total{job="gc-daemon", instance="a", policy="Background"}
    values: 0x10 500 3000 6000x30
  - series: gc_dry_run_held_cascades_total{job="gc-daemon", instance="observer"}
    values: 0x10 1x30
  - series: gc_observed_data_deletions_total{job="gc-daemon", instance="a", cause="owner", type="persistentvolumeclaims", over="0"}
    values: 0x10 1x30
  promql_expr_test:
  - eval_time: 11m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonDataDeleted"}', value: 1 }
  - eval_time: 14m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonDataDeleted"}', value: 1 }
  - eval_time: 27m
    expr: *firing

- name: the built-in collector is on again, and deletes a held claim
  interval: 1m
  input_series:
  - *leader
  - *scraped
  - series: gc_observed_data_deletions_total{job="gc-daemon", instance="a", cause="owner", type="persistentvolumeclaims", over="0"}
    values: 0x10 1x30
  - series: gc_held_objects_deleted_total{job="gc-daemon", instance="a"}
    values: 0x10 1x30
  promql_expr_test:
  - eval_time: 11m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonDataDeleted", reason="held"}', value: 1 }
  - eval_time: 27m
    expr: *firing

- name: a dry run would have held a deletion
  interval: 1m
  input_series:
  - *leader
  - *scraped
  - series: gc_dry_run_held_cascades_total{job="gc-daemon"}
    values: 0x10 1x50
  promql_expr_test:
  - eval_time: 10m
    expr: *firing
  - eval_time: 11m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonLargeDeletion"}', value: 1 }
  - eval_time: 30m
    expr: *firing

- name: two instances observe a namespace with 5,500 objects and three claims
  interval: 1m
  input_series:
  - *leader
  - *scraped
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
  promql_expr_test:
  - eval_time: 10m
    expr: *firing
  - eval_time: 11m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonDataDeleted"}', value: 1 }
  - eval_time: 30m
    expr: *firing

- name: a definition with one object, later an owner with 2,000, and later 10,000 pods
  interval: 1m
  input_series:
  - *leader
  - *scraped
  - series: gc_observed_cascades_total{job="gc-daemon", instance="a", cause="definition", over="0"}
    values: 0x10 1x50
  - series: gc_observed_cascades_total{job="gc-daemon", instance="a", cause="owner", over="1000"}
    values: 0x30 1x30
  - series: gc_deletes_total{job="gc-daemon", instance="a", policy="Background"}
    values: 0x50 10000x10
  promql_expr_test:
  - eval_time: 11m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonLargeDeletion"}', value: 1 }
  - eval_time: 30m
    expr: *firing
  - eval_time: 31m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonLargeDeletion"}', value: 1 }
  - eval_time: 50m
    expr: *firing
  - eval_time: 51m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonLargeDeletion"}', value: 1 }

- name: empty namespaces, rollouts, finished Jobs and ephemeral volumes
  interval: 1m
  input_series:
  - *leader
  - *scraped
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
  promql_expr_test:
  - eval_time: 20m
    expr: *firing

- name: CI deletes small namespaces all day, and then somebody deletes a larger one
  interval: 5m
  input_series:
  - *leader
  - *scraped
  - series: gc_observed_cascades_total{job="gc-daemon", instance="a", cause="namespace", over="10"}
    values: 0+1x150
  - series: gc_observed_cascades_total{job="gc-daemon", instance="a", cause="namespace", over="100"}
    values: 0x120 1x30
  - series: gc_observed_data_deletions_total{job="gc-daemon", instance="a", cause="namespace", type="persistentvolumeclaims", over="0"}
    values: 0+1x150
  - series: gc_observed_data_deletions_total{job="gc-daemon", instance="a", cause="namespace", type="persistentvolumeclaims", over="10"}
    values: 0x120 1x30
  promql_expr_test:
  - eval_time: 9h
    expr: *firing
  - eval_time: 10h6m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonDataDeleted"}', value: 1 }

- name: helm uninstall deletes a claim and its volume, while CI deletes claims with their namespaces
  interval: 5m
  input_series:
  - *leader
  - *scraped
  - series: gc_observed_data_deletions_total{job="gc-daemon", instance="a", cause="namespace", type="persistentvolumeclaims", over="0"}
    values: 0+1x150
  - series: gc_observed_data_deletions_total{job="gc-daemon", instance="a", cause="direct", type="persistentvolumeclaims", over="0"}
    values: 0x120 1x30
  - series: gc_observed_data_deletions_total{job="gc-daemon", instance="a", cause="direct", type="persistentvolumes", over="0"}
    values: 0x120 1x30
  promql_expr_test:
  - eval_time: 10h
    expr: *firing
  - eval_time: 10h6m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonDataDeleted"}', value: 1 }
  - eval_time: 10h30m
    expr: *firing

- name: an earlier accident does not hide the next
  interval: 5m
  input_series:
  - *leader
  - *scraped
  - series: gc_observed_cascades_total{job="gc-daemon", instance="a", cause="namespace", over="10"}
    values: 0x12 20x100 21x20
  promql_expr_test:
  - eval_time: 9h31m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonLargeDeletion"}', value: 1 }

- name: 3,000 objects are deleted one by one
  interval: 1m
  input_series:
  - *leader
  - *scraped
  - series: gc_observed_deletions_total{job="gc-daemon", instance="a", cause="direct", type="other"}
    values: 0x10 0+300x10 3000x20
  - series: gc_observed_deletions_total{job="gc-daemon", instance="b", cause="direct", type="other"}
    values: 0x10 0+300x10 3000x20
  promql_expr_test:
  - eval_time: 21m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonLargeDeletion"}', value: 1 }

- name: a busy cluster deletes 2,000 objects in ten minutes, and then 10,000
  interval: 1m
  input_series:
  - *leader
  - *scraped
  - series: gc_observed_deletions_total{job="gc-daemon", instance="a", cause="owner", type="other"}
    values: 0+200x180 37000+1000x20
  promql_expr_test:
  - eval_time: 3h
    expr: *firing
  - eval_time: 3h15m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonLargeDeletion"}', value: 1 }

- name: the trash keeps 2 TiB, and then cannot write
  interval: 1m
  input_series:
  - *leader
  - *scraped
  - series: gc_kept_volume_bytes{job="gc-daemon-trash"}
    values: 2199023255552x40
  - series: gc_trash_unrecorded_resources{job="gc-daemon-trash"}
    values: 0x20 50x20
  promql_expr_test:
  - eval_time: 20m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonManyKeptVolumes"}', value: 1 }
  - eval_time: 40m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonManyKeptVolumes"}', value: 1 }
    - { labels: '{alertname="GcDaemonTrashIncomplete"}', value: 1 }

- name: the admission policy of the trash takes a minute to work, and is removed later
  interval: 1m
  input_series:
  - *leader
  - *scraped
  - series: gc_volumes_not_kept{job="gc-daemon-trash-volumes"}
    values: 1 1 0x10 1x10
  promql_expr_test:
  - eval_time: 10m
    expr: *firing
  - eval_time: 20m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonVolumesNotKept"}', value: 1 }

- name: an upgrade takes the protection of a class away, and the administrator accepts that
  interval: 1m
  input_series:
  - *leader
  - *scraped
  - series: gc_volumes_no_longer_kept{job="gc-daemon-trash", storage_class="nas"}
    values: 3x10 stale
  promql_expr_test:
  - eval_time: 10m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonVolumesNoLongerKept"}', value: 1 }
  - eval_time: 15m
    expr: *firing

- name: only an observer runs
  interval: 1m
  input_series:
  - series: up{job="gc-daemon", instance="observer"}
    values: 1x40
  - series: gc_dry_run{job="gc-daemon", instance="observer"}
    values: 1x40
  - series: gc_dry_run_garbage_objects{job="gc-daemon", instance="a"}
    values: 0 2x15
  - series: gc_observed_deletions_total{job="gc-daemon", instance="a", cause="owner", type="other"}
    values: 0x16
  promql_expr_test:
  - eval_time: 15m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonGarbageStays"}', value: 1 }

- name: only an observer runs, and somebody deletes a little garbage
  interval: 1m
  input_series:
  - series: up{job="gc-daemon", instance="observer"}
    values: 1x40
  - series: gc_dry_run{job="gc-daemon", instance="observer"}
    values: 1x40
  - series: gc_dry_run_garbage_objects{job="gc-daemon", instance="a"}
    values: 100-2x15
  - series: gc_observed_deletions_total{job="gc-daemon", instance="a", cause="owner", type="other"}
    values: 0+2x15
  promql_expr_test:
  - eval_time: 15m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonGarbageStays"}', value: 1 }

- name: the built-in collector works off a backlog of terminating objects
  interval: 1m
  input_series:
  - series: up{job="gc-daemon", instance="observer"}
    values: 1x40
  - series: gc_dry_run{job="gc-daemon", instance="observer"}
    values: 1x40
  - series: gc_dry_run_garbage_objects{job="gc-daemon", instance="a"}
    values: 50000-1200x15
  - series: gc_observed_deletions_total{job="gc-daemon", instance="a", cause="owner", type="other"}
    values: 0x15
  promql_expr_test:
  - eval_time: 15m
    expr: *firing

- name: the built-in collector works, but its backlog grows
  interval: 1m
  input_series:
  - series: up{job="gc-daemon", instance="observer"}
    values: 1x40
  - series: gc_dry_run{job="gc-daemon", instance="observer"}
    values: 1x40
  - series: gc_dry_run_garbage_objects{job="gc-daemon", instance="a"}
    values: 1000+500x15
  - series: gc_observed_deletions_total{job="gc-daemon", instance="a", cause="owner", type="other"}
    values: 0+1200x15
  promql_expr_test:
  - eval_time: 15m
    expr: *firing
    exp_samples:
    - { labels: '{alertname="GcDaemonLargeDeletion"}', value: 1 }

- name: the built-in collector is away for some minutes
  interval: 1m
  input_series:
  - series: up{job="gc-daemon", instance="observer"}
    values: 1x40
  - series: gc_dry_run{job="gc-daemon", instance="observer"}
    values: 1x40
  - series: gc_dry_run_garbage_objects{job="gc-daemon", instance="a"}
    values: 0x8 5x7
  - series: gc_observed_deletions_total{job="gc-daemon", instance="a", cause="owner", type="other"}
    values: 0x16
  promql_expr_test:
  - eval_time: 15m
    expr: *firing
