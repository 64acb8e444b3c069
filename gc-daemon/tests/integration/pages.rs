//! The default build serves the pages of all optional parts.

use crate::world::World;

#[test]
fn r15_default_build_serves_every_listed_page() {
    let world = World::new("cm/a @ns");
    let (_, index) = world.daemon.page("/");
    let paths: Vec<&str> = index
        .lines()
        .filter(|line| line.starts_with('/'))
        .filter_map(|line| line.split(' ').next())
        .collect();
    for path in ["/ui", "/debug/journal", "/debug/journal/deleted", "/debug/remaining", "/debug/trash"] {
        assert!(paths.contains(&path), "{path} is not in {index}");
    }
    for path in paths {
        let expected = match path {
            "/debug/trash" => 404,
            "/debug/flags/v" => 406,
            _ => 200,
        };
        assert_eq!(world.daemon.page(path).0, expected, "{path}");
    }
    assert_eq!(world.daemon.page("/ui/nothing").0, 404);
    assert_eq!(world.daemon.log_count("this build lacks"), 0);
}

#[test]
fn r7_journal_names_an_unknown_parameter() {
    let world = World::new("cm/a @ns");
    let answer = world.daemon.page("/debug/journal?user=a");
    assert_eq!(
        answer,
        (400, "unknown parameter \"user\"; use uid, resource, namespace, name or auditID\n".into())
    );
}

#[test]
fn r2b_status_has_the_sections_of_optional_parts() {
    let world = World::new("cm/a @ns");
    let (_, text) = world.daemon.page("/status");
    for line in [
        "held objects that others have deleted: 0",
        "large deletions of the last week: 0",
        "  namespace: 0 ready",
    ] {
        assert!(text.contains(line), "{text}");
    }
    let json: serde_json::Value = serde_json::from_str(&world.daemon.page("/status?format=json").1).unwrap();
    for field in ["deletedHeldObjects", "largeCascades"] {
        assert_eq!(json[field], serde_json::json!({"count": 0, "items": []}), "{field}");
    }
}
