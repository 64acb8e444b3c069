//! Tests of the notations that the programs share.

use gc_api::{LabelSelector, parse_duration};
use serde_json::json;

#[test]
fn selector_means_the_same_in_both_notations() {
    let object = json!({"metadata": {"labels": {"app": "web"}}});
    let expression =
        |key, operator| json!({"matchExpressions": [{"key": key, "operator": operator, "values": ["web"]}]});
    for (text, selector, expected) in [
        ("", json!({}), true),
        ("app=web", json!({"matchLabels": {"app": "web"}}), true),
        ("app=web,tier=", json!({"matchLabels": {"app": "web", "tier": ""}}), false),
        ("app in (web)", expression("app", "In"), true),
        ("tier in (web)", expression("tier", "In"), false),
        ("app notin (web)", expression("app", "NotIn"), false),
        ("tier notin (web)", expression("tier", "NotIn"), true),
        ("app", expression("app", "Exists"), true),
        ("!app", expression("app", "DoesNotExist"), false),
    ] {
        assert_eq!(LabelSelector::parse(text).unwrap().matches(&object), expected, "{text}");
        assert_eq!(LabelSelector::from_json(&selector).matches(&object), expected, "{selector}");
    }
    assert!(!LabelSelector::from_json(&expression("app", "Like")).matches(&object));
}

#[test]
fn durations_of_go_and_jiff_are_accepted() {
    let ms = |text| parse_duration(text).map(|duration| duration.as_millis());
    assert_eq!(["0", ".5s", "-.5s", "1.5m1s", "1s1m"].map(ms), [0, 500, -500, 91_000, 61_000].map(Some));
    assert_eq!(["1h30m", "5 minutes", "PT5M"].map(ms), [5_400_000, 300_000, 300_000].map(Some));
    assert_eq!(["", "5", "s", ".s", "1d", "1s5", "99999999999999999999h"].map(ms), [None; 7]);
}
