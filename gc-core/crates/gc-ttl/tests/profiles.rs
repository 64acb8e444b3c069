//! The fields that profiles read, and the errors for invalid profiles.

use crate::world::check;
use expect_test::{Expect, expect};
use gc_api::{Field, MetaRef};
use gc_ttl::{Profile, ProfileSpec, parse_path};
use serde_json::{Value, json};

#[test]
fn t1_fields_read_by_the_built_in_profiles() {
    let shown = |profile: &Profile| {
        let paths: Vec<String> = profile.paths().iter().map(|path| path.join(".")).collect();
        format!("{} {} {}\n", profile.name(), profile.resource().version, paths.join(" "))
    };
    let text = shown(&Profile::batch_job()) + &shown(&Profile::volcano_job());
    expect![[r#"
        jobs.batch v1 status.conditions spec.ttlSecondsAfterFinished
        jobs.batch.volcano.sh v1alpha1 status.state.phase status.state.lastTransitionTime spec.ttlSecondsAfterFinished
    "#]].assert_eq(&text);
    assert_eq!(Profile::new(&ProfileSpec::batch_job()), Ok(Profile::batch_job()));
    assert_eq!(Profile::new(&ProfileSpec::volcano_job()), Ok(Profile::volcano_job()));
}

#[test]
fn t1_kube_cleanup_operator_48_only_true_finish_conditions_finish_a_job() {
    check(expect![[r#"
        both job/a @ns uid=a Failed=12:00:00 ttl=10
        both job/b @ns uid=b !Complete=12:00:00 ttl=10
        both job/c @ns uid=c ?Failed=12:00:00 ttl=10
        both job/d @ns uid=d Suspended=12:00:00 ttl=10
        both job/e @ns uid=e !Failed=12:00:00 SuccessCriteriaMet=12:00:01 Complete=12:00:02 ttl=10
        > 12:00:00 ! FinishedInFuture ns/e: it finished in the future, at 2026-01-01T12:00:02Z (it is 2026-01-01T12:00:00Z): clocks in the cluster differ; its TTL waits
        both job/f @ns uid=f FailureTarget=12:00:00 ttl=10
        show
        > 12:00:00 ns/a Waiting, due 12:00:10; ns/e Waiting, due 12:00:12
    "#]]);
}

#[test]
fn t1_malformed_status_finishes_no_job() {
    let finished =
        |fields: &[Field]| Profile::batch_job().finished(&MetaRef { fields, ..MetaRef::default() });
    let odd = [
        json!({}),
        json!("Complete"),
        json!([1, null, "Complete", []]),
        json!([{"type": "Complete"}]),
        json!([{"type": "Complete", "status": true}]),
        json!([{"type": ["Complete"], "status": "True"}]),
        json!([{"status": "True"}]),
    ];
    for conditions in odd {
        assert_eq!(finished(&[Field::Value(conditions)]), Ok(None));
    }
    assert_eq!(finished(&[Field::TooLarge]).unwrap_err(), "status.conditions is too large");
    assert_eq!(finished(&[]).unwrap_err(), "status.conditions was not read");
}

#[test]
fn t1_only_annotations_and_labels_allow_text_ttls() {
    let mut shown = String::new();
    for parents in
        ["metadata.annotations", "metadata.labels", "metadata.ttls", "spec.annotations", "spec.labels"]
    {
        let mut spec = ProfileSpec::batch_job();
        spec.ttl.path = Some(format!("{parents}.ttl"));
        let fields = &[Field::Value(json!([])), Field::Value(json!("60"))];
        let ttl = Profile::new(&spec).unwrap().ttl(&MetaRef { fields, ..MetaRef::default() });
        shown += &format!("{ttl:?}\n");
    }
    expect![[r#"
        Ok(Some(60))
        Ok(Some(60))
        Err("metadata.ttls.ttl is \"60\", which is not a whole number of seconds")
        Err("spec.annotations.ttl is \"60\", which is not a whole number of seconds")
        Err("spec.labels.ttl is \"60\", which is not a whole number of seconds")
    "#]]
    .assert_eq(&shown);
}

#[test]
fn t1_backslash_escapes_only_dots() {
    let shown = |text: &str| parse_path(text).join(" | ");
    assert_eq!(shown(r"metadata.labels.example\.com/ttl"), "metadata | labels | example.com/ttl");
    assert_eq!(shown(r"spec.a\b.c\"), r"spec | a\b | c\");
}

/// Checks a table in which each row changes the `batch/v1` Job profile and shows the resulting error. A change is a
/// JSON Pointer followed by the new value. `N*` repeats a value and replaces each `#` in it with the index: `2*"C#"`
/// means `["C0","C1"]`.
#[track_caller]
fn check_changes(table: &Expect) {
    let batch = json!({
        "group": "batch", "version": "v1", "resource": "jobs",
        "finished": {"conditions": "status.conditions", "success": ["Complete"], "failure": ["Failed"]},
        "ttl": {"path": "spec.ttlSecondsAfterFinished"}, "min": {},
    });
    let value = |text: &str| -> Value {
        let Some((count, entry)) = text.split_once('*') else { return serde_json::from_str(text).unwrap() };
        let entry = |n: usize| serde_json::from_str::<Value>(&entry.replace('#', &n.to_string())).unwrap();
        (0..count.parse().unwrap()).map(entry).collect()
    };
    gc_fixtures::script::check_table(table, |line| {
        let (mut spec, words) = (batch.clone(), line.split(' ').collect::<Vec<_>>());
        for change in words.chunks(2) {
            let (parent, key) = change[0].rsplit_once('/').unwrap();
            spec.pointer_mut(parent).unwrap()[key] = value(change[1]);
        }
        Profile::new(&serde_json::from_value(spec).unwrap())
            .map_or_else(|error| error.to_string(), |_| "is valid".into())
    });
}

#[test]
fn t1_name_and_condition_errors_name_the_key() {
    check_changes(&expect![[r#"
        /version "": version: is missing, for example v1
        /resource "Jobs": resource: "Jobs" is not a name such as jobs
        /resource "jobs/status": resource: "jobs/status" is not a name such as jobs
        /group "batch/v1": group: "batch/v1" is not a name such as batch.volcano.sh
        /protectAnnotation "": protectAnnotation: "" is not a name such as example.com/protect
        /finished/conditions null: finished: needs either conditions or phase
        /finished/phase "status.phase": finished: needs either conditions or phase
        /finished/phase "status.phase" /finished/conditions null: finished.time: is missing, for example status.finishedAt
        /finished/success [] /finished/failure []: finished.success: is missing, for example [Complete]
        /finished/failure ["Complete"]: finished.failure: Complete is listed twice
        /finished/success ["Complete","Complete"]: finished.success: Complete is listed twice
        /finished/success [""]: finished.success: "" is not a name such as Complete
        /finished/success []: is valid
        /finished/failure []: is valid
        /finished/success 64*"C#": is valid
        /finished/success 65*"C#": finished.success: has more than 64 entries
        /finished/conditions "status": finished.conditions: "status" is not a path of 2 to 16 keys such as status.phase
        /finished/conditions ".status.conditions": finished.conditions: ".status.conditions" is not a path of 2 to 16 keys such as status.phase
        /finished/conditions "status.conditions[0]": finished.conditions: "status.conditions[0]" is not a path of 2 to 16 keys such as status.phase
        /finished/time "status..finishedAt": finished.time: "status..finishedAt" is not a path of 2 to 16 keys such as status.phase
    "#]]);
}

#[test]
fn t1_ttl_errors_name_the_key() {
    check_changes(&expect![[r#"
        /ttl/path "a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a": is valid
        /ttl/path "a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a": ttl.path: "a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a" is not a path of 2 to 16 keys such as status.phase
        /ttl/path "status.conditions": ttl.path: is a part of finished.conditions, or the same
        /ttl/path "status.conditions.ttl": ttl.path: is a part of finished.conditions, or the same
        /ttl/path "metadata.annotations" /protectAnnotation "example.com/protect": protectAnnotation: is a part of ttl.path, or the same
        /ttl/path null: ttl: needs either path or seconds
        /ttl/seconds 1: ttl: needs either path or seconds
        /ttl/path null /ttl/seconds {"success":null}: ttl.seconds: is missing, for example 3600
        /min -1: min: -1 is not a number of seconds from 0 to 2147483647
        /min/failure 2147483648: min: 2147483648 is not a number of seconds from 0 to 2147483647
        /propagation "foreground": propagation: "foreground" is not one of Foreground, Background, Orphan
        /defaults [{"seconds":1},{"seconds":2}]: defaults.namespace: all namespaces is listed twice
        /defaults [{"namespace":"a","seconds":1},{"namespace":"a","seconds":2}]: defaults.namespace: a is listed twice
        /defaults [{"namespace":"A","seconds":1}]: defaults.namespace: "A" is not a name such as team-a
        /defaults [{"seconds":-1}]: defaults.seconds: -1 is not a number of seconds from 0 to 2147483647
        /defaults 10000*{"namespace":"team-#","seconds":1}: is valid
        /defaults 10001*{"namespace":"team-#","seconds":1}: defaults: has more than 10000 entries
    "#]]);
}

/// Checks that a value of `bytes` bytes is accepted, and that a value one byte longer is rejected.
#[track_caller]
fn check_longest(key: &str, bytes: usize, set: impl Fn(&mut ProfileSpec, String)) {
    let mut spec = ProfileSpec::batch_job();
    set(&mut spec, "a".repeat(bytes));
    assert_eq!(Profile::new(&spec).err(), None);
    set(&mut spec, "a".repeat(bytes + 1));
    let error = Profile::new(&spec).unwrap_err();
    assert!(error.starts_with(&format!("{key}: ")), "{error}");
}

#[test]
fn t1_names_have_the_length_limits_of_kubernetes() {
    check_longest("resource", 253, |spec, name| spec.resource = name);
    check_longest("finished.failure", 253, |spec, name| spec.finished.failure = vec![name]);
    // The key of an annotation consists of a domain (up to 253 bytes), a slash, and a name (up to 63).
    check_longest("protectAnnotation", 317, |spec, key| spec.protect_annotation = Some(key));
    check_longest("ttl.path", 317, |spec, key| spec.ttl.path = Some(format!("metadata.annotations.{key}")));
}

#[test]
fn t1_recorded_profile_keeps_defaults_of_its_namespace() {
    let profile = |defaults: &str| {
        let defaults = serde_json::from_str(defaults).unwrap();
        Profile::new(&ProfileSpec { defaults, ..ProfileSpec::batch_job() }).unwrap()
    };
    let all = profile(r#"[{"seconds":1},{"namespace":"a","seconds":2},{"namespace":"b","seconds":3}]"#);
    assert_eq!(all.for_namespace("a"), profile(r#"[{"seconds":1},{"namespace":"a","seconds":2}]"#));
}
