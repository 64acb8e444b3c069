//! Tests of the notations that the programs share.

use gc_api::LabelSelector;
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
