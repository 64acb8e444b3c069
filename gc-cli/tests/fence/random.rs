//! Deletions beside an operator that no table knows, and that deletes any claims during or after the command.

use gc_tests::sim::{ApiServer, Effect, FaultRule, Method};
use proptest::prelude::*;

use super::{KEEP, RESTORE, delete_claim};
use crate::storage::{Site, VOLUMES, finalize, is_terminating};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Fate {
    Stays,
    Selected,
    /// The claim is terminating, and a selected pod uses it.
    Terminating,
    /// The operator deletes it as soon as its object is deleted.
    DeletedAtOnce,
    /// The operator deletes it after the last run.
    DeletedLater,
    /// A pod of the operator's object mounts it, and the operator deletes it as soon as that object is deleted.
    Mounted,
}

#[derive(Clone, Debug)]
struct Disk {
    policy: &'static str,
    fate: Fate,
    is_volume_terminating: bool,
}

/// The connection is lost for good after this many writes of one sort.
#[derive(Clone, Debug)]
struct Interruption {
    method: Method,
    after: u32,
    is_last_applied: bool,
}

fn disk() -> impl Strategy<Value = Disk> {
    let fates = vec![
        Fate::Stays,
        Fate::Selected,
        Fate::Terminating,
        Fate::DeletedAtOnce,
        Fate::DeletedLater,
        Fate::Mounted,
    ];
    (
        prop::sample::select(vec!["Delete", "Delete", "Recycle", "Retain"]),
        prop::sample::select(fates),
        prop::bool::weighted(0.3),
    )
        .prop_map(|(policy, fate, is_volume_terminating)| Disk { policy, fate, is_volume_terminating })
}

fn interruption() -> impl Strategy<Value = Interruption> {
    (prop_oneof![(Just(Method::Patch), 0..8_u32), (Just(Method::Delete), 0..4_u32)], any::<bool>())
        .prop_map(|((method, after), is_last_applied)| Interruption { method, after, is_last_applied })
}

fn faults(Interruption { method, after, is_last_applied }: &Interruption) -> Vec<FaultRule> {
    let rule = |effect| FaultRule {
        user_agent: "kubectl-gc".into(),
        ..FaultRule::new("", effect).for_method(*method)
    };
    vec![
        rule(Effect::Delay(Default::default())).times(*after),
        rule(Effect::CutAfter).times((*is_last_applied).into()),
        rule(Effect::CutBefore),
    ]
}

/// Returns the site, and the command that deletes the operator's object and the selected ones.
fn site(disks: &[Disk], has_finalizer: bool) -> (Site, String) {
    let finalizers = if has_finalizer { "finalizers=[acme.example/storage]" } else { "" };
    let site = Site::new(&format!("define Widget widgets.example.com\nwidgets/db @shop {finalizers}"));
    let mut command = format!("delete {KEEP} widget/db");
    for (n, Disk { policy, fate, is_volume_terminating }) in disks.iter().enumerate() {
        site.apply(&format!("disk shop/c{n} {policy}"));
        if *is_volume_terminating {
            site.apply(&format!("delete pv/disk-c{n}"));
        }
        if *fate == Fate::Selected {
            command += &format!(" pvc/c{n}");
        } else if *fate == Fate::Terminating {
            site.apply(&format!("uses pod/p{n} @shop c{n}\ndelete persistentvolumeclaim/c{n} @shop"));
            command += &format!(" pod/p{n}");
        } else if *fate == Fate::Mounted {
            site.apply(&format!("uses pod/p{n} @shop c{n}\ncontrols widgets.example.com/db pod/p{n} @shop"));
        }
    }
    // No snapshot can be taken here.
    if has_finalizer && disks.iter().any(|disk| matches!(disk.fate, Fate::Mounted | Fate::Terminating)) {
        command += " --allow-data-loss";
    }
    (site, command)
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: std::env::var("PROPTEST_CASES").map_or(24, |cases| cases.parse().unwrap()),
        max_shrink_iters: 20,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn x10_no_disk_is_lost_and_all_policies_return(
        disks in prop::collection::vec(disk(), 1..6),
        interruptions in prop::collection::vec(interruption(), 0..3),
        has_finalizer: bool,
    ) {
        check(&disks, &interruptions, has_finalizer);
    }

    #[test]
    fn x10_mounted_disks_need_consent(disks in prop::collection::vec(disk(), 1..6), orphans: bool) {
        let (site, _) = site(&disks, true);
        let cascade = if orphans { "orphan" } else { "background" };
        let output = site.run(&format!("delete widget/db --cascade={cascade} --dry-run"));
        let mut is_refused = false;
        for (n, disk) in disks.iter().enumerate() {
            let is_at_stake = disk.fate == Fate::Mounted && disk.policy != "Retain";
            assert_eq!(output.contains(&format!("persistentvolumeclaim/c{n}:")), is_at_stake, "{output}");
            is_refused |= is_at_stake;
        }
        assert_eq!(output.ends_with("exit status 3\n"), is_refused, "{output}");
    }
}

fn check(disks: &[Disk], interruptions: &[Interruption], has_finalizer: bool) {
    let (site, command) = site(disks, has_finalizer);
    let (before, mut outputs) = (site.volumes(), String::new());
    let delete_claims = |server: &mut ApiServer, fate| {
        (0..disks.len())
            .filter(|n| disks[*n].fate == fate)
            .for_each(|n| delete_claim(server, &format!("c{n}")));
    };
    for rules in interruptions.iter().map(faults).chain([Vec::new()]) {
        site.front.with(|server| server.faults = rules);
        outputs += &site.run_beside(&command, |server| {
            if server.object("widgets.example.com", "shop", "db").is_none_or(|widget| is_terminating(&widget))
            {
                delete_claims(server, Fate::DeletedAtOnce);
                delete_claims(server, Fate::Mounted);
                finalize(server, "/apis/example.com/v1/namespaces/shop/widgets/db");
            }
        });
    }
    site.front.with(|server| {
        assert!(server.objects("widgets.example.com").is_empty(), "{outputs}");
        delete_claims(server, Fate::DeletedLater);
        site.reconcile(server);
    });
    outputs += &site.run(&format!("{RESTORE} --no-snapshot --timeout 20s"));
    assert!(!outputs.contains("differs from") && !outputs.ends_with("exit status 1\n"), "{outputs}");
    outputs += &site.run("undo --finish -n shop --yes");
    let mut expected = before;
    for volume in site.front.with(|server| server.objects(VOLUMES)) {
        let name = volume["metadata"]["name"].as_str().unwrap();
        if is_terminating(&volume) {
            // The rescue of a volume that is being deleted does not end.
            for policy in ["Delete", "Recycle"] {
                expected = expected.replace(&format!("{name} {policy}"), &format!("{name} Retain"));
            }
        } else {
            assert!(!volume["metadata"]["annotations"].to_string().contains("kubectl-gc"), "{outputs}");
        }
    }
    assert_eq!(site.volumes(), expected, "{outputs}");
}
