//! The decisions of gc-undo, on events that the tests write.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod causes;
mod disks;
mod steps;

use gc_deployers::Deployer;
use gc_undo::search::{first_version, first_version_in_rounds, samples};
use gc_undo::{Clock, Intent, Links, Records, Replay, deletions};
use serde_json::{Value, json};

/// Each line is `VERSION EVENT KIND/NAME[#LIFE] [OWNER...]`. The event `TERMINATING` is a `MODIFIED` one.
fn replay(lines: &str) -> Records {
    let mut replay = Replay::default();
    for line in lines.lines() {
        let words: Vec<&str> = line.split_whitespace().collect();
        let (kind, uid) = words[2].split_once('/').unwrap_or_default();
        let mut metadata = json!({
            "name": uid.split('#').next(), "uid": uid, "resourceVersion": words[0],
            "namespace": if kind == "Namespace" { "" } else { "shop" },
            "ownerReferences": Vec::from_iter(words[3..].iter().map(|uid| json!({ "uid": uid }))),
        });
        if words[1] == "TERMINATING" || kind == "Namespace" && words[1] == "DELETED" {
            metadata["deletionTimestamp"] = "2026-01-01T00:00:00Z".into();
        }
        replay.apply(
            &words[1].replace("TERMINATING", "MODIFIED"),
            &json!({"apiVersion": "v1", "kind": kind, "metadata": metadata}),
        );
    }
    replay.finish().0
}

#[test]
fn namespace_has_only_contents_of_its_own_life() {
    let records = replay(
        "10 DELETED Secret/early
         11 TERMINATING Namespace/shop#1
         12 DELETED Secret/key#1
         13 DELETED Namespace/shop#1
         20 TERMINATING Namespace/shop#2
         21 DELETED Secret/key#2",
    );
    let members = |root| Vec::from_iter(Links::new(&records).members([root]).iter().map(|it| it.uid.clone()));
    assert_eq!([members("shop#1"), members("shop#2")], [["key#1", "shop#1"], ["key#2", "shop#2"]]);
    assert!(records["shop#2"].object().unwrap()["metadata"]["deletionTimestamp"].is_null());
}

#[test]
fn circle_of_owners_is_one_deletion() {
    let records = replay("10 DELETED Secret/b a\n15 DELETED Secret/a b");
    let found = deletions(&records, &|_| true, &Clock::default(), 1_000);
    assert_eq!(Vec::from_iter(found.iter().map(|it| (&*it.first.uid, it.members.len()))), [("b", 2)]);
}

#[test]
fn batch_needs_proof_of_closeness() {
    let records = replay("10 DELETED Secret/on-purpose\n50 DELETED Secret/a\n70 DELETED Secret/b");
    let mut clock = Clock::default();
    assert_eq!(deletions(&records, &|_| true, &clock, 1_000).len(), 3);
    [(9, 900), (11, 902), (49, 960), (71, 962)]
        .into_iter()
        .for_each(|(version, time_s)| clock.mark(version, Some(time_s)));
    let found = deletions(&records, &|_| true, &clock, 1_000);
    assert_eq!(Vec::from_iter(found.iter().map(|it| it.roots.len())), [2, 1]);
    assert!(!Intent::Matching.means_all(&found) && Intent::Matching.means_all(&found[..1]));
    assert!(Intent::Since(900).means_all(&found) && !Intent::Since(901).means_all(&found));
    assert!(!Intent::Open.means_all(&found[..1]));
}

#[test]
fn search_finds_every_boundary() {
    for high in [1, 2, 3, 40, 700] {
        for first in 1..=high {
            assert_eq!(first_version(1, high, |version| Ok::<_, ()>(first <= version)), Ok(first));
            let mut rounds = 0;
            let found = first_version_in_rounds(1, high, 4, |versions| {
                rounds += 1;
                Ok::<_, ()>(versions.iter().take_while(|version| first <= **version).count())
            });
            assert!(found == Ok(first) && rounds <= 6, "{found:?} for {first} after {rounds} rounds");
        }
    }
    assert_eq!(samples(100, 220, 2), [210, 200, 180, 140, 100]);
    assert_eq!(samples(100, 7, 2), [100]);
}

#[test]
fn argo_verdict_follows_the_application() {
    let annotations = json!({"argocd.argoproj.io/tracking-id": "web:/Secret:shop/key"});
    let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"namespace": "shop", "name": "key", "annotations": annotations}});
    let verdict = |applications: &[Value]| Deployer::of(&secret).unwrap().verdict(&secret, applications);
    let mut application = json!({"metadata": {"name": "web"}});
    assert!(verdict(&[]).contains("unknown"));
    assert!(verdict(&[application.clone()]).contains("a sync with pruning"));
    application["spec"] = json!({"syncPolicy": {"automated": {"prune": true}}});
    assert!(verdict(&[application.clone()]).contains("expect it to be deleted again"));
    application["status"] = json!({"resources": [{"kind": "Secret", "namespace": "shop", "name": "key"}]});
    assert!(verdict(&[application]).contains("still lists it"));
}
