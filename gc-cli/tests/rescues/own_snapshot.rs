//! The user has taken a snapshot of the first disk, and the namespace is deleted.

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_tests::random::Random;
use gc_tests::sim::{ApiServer, Method, Request};
use serde_json::json;

use super::api::{CLAIM, CONTENT, NAMESPACE, SNAPSHOT};
use super::coverage::Situation;
use super::operator::claim_spec;
use super::setup::{Accident, Setup};
use super::storage::DRIVER;
use super::user::{Ending, User};
use super::world::World;

const NAME: &str = "backup";
const FIRST_CLAIM: &str = "data-db-0";
const ONLY_THERE: &str = "rows of the backup";
const COMMANDS_MAX: usize = 3;

/// For `slow_read`, see [`World::slow_read`].
pub fn play(seed: u64, slow_read: Option<usize>) -> Ending {
    let mut random = Random::new(seed);
    // In turn, so that a few seeds have them all.
    let turn = seed / 16 % 4;
    let policy = if turn == 2 { "Retain" } else { "Delete" };
    let setup = Setup {
        loses_first_disk: turn == 1,
        snapshots_die_with_volume: false,
        // With a trash, the user comes after the pods have stopped, and the trash keeps no snapshot.
        trash_s: None,
        ..Setup::new(&mut random).undisturbed()
    };
    let mut user = User::new(seed, setup, random);
    user.shell.story += &format!("with an own snapshot, and the policy {policy}\n");
    user.shell.with(|world, _| world.slow_read = slow_read);
    user.take_snapshot(NAME);
    let copy = user.shell.with(|world, server| world.prepare_own_snapshot(server, policy));

    // The second accident meets a snapshot that was imported.
    for round in 0..=u64::from(turn == 3) {
        user.shell
            .with(|_, server| SNAPSHOT.set_finalizer(server, NAME, "example.com/while-pods-stop", true));
        let source =
            user.shell.with(|_, server| SNAPSHOT.get(server, NAME).map(|it| it["spec"]["source"].clone()));
        user.have_accident();
        if round == 1 {
            user.shell.with(|world, server| world.reapplied_content = Some(bound_content(server)));
        }
        let undo = if round == 0 { user.rescue.clone() } else { user.undo_of_newest_namespace() };
        user.type_all(&format!("kubectl gc {undo}"), COMMANDS_MAX);
        user.shell.with(|world, server| world.judge_own_snapshot(server, &copy, policy));
        if round == 1
            && source
                != user
                    .shell
                    .with(|_, server| SNAPSHOT.get(server, NAME).map(|it| it["spec"]["source"].clone()))
        {
            user.complain("SecondContent: a manifest can give the first one the policy Delete again".into());
        }
    }
    user.shell.with(|world, server| {
        let first = world.mounted_disks(server).first().and_then(|disk| world.first_rows.get(disk).cloned());
        if setup.loses_first_disk && first.is_none_or(|rows| !rows.contains(ONLY_THERE)) {
            world
                .check
                .violations
                .push("StartedEmpty: the first replica lacks the rows of the snapshot".into());
        } else if setup.loses_first_disk {
            world.check.reached.insert(Situation::MadeFromOwnSnapshot);
        }
    });
    user.end()
}

fn bound_content(server: &ApiServer) -> String {
    SNAPSHOT.get(server, NAME).unwrap().text("status.boundVolumeSnapshotContentName").to_owned()
}

/// Also returns the name of the snapshot's copy.
fn user_with_snapshot(loses_first_disk: bool, policy: &str) -> (User, String) {
    let mut random = Random::new(22);
    let setup = Setup {
        accident: Accident::Namespace,
        loses_first_disk,
        snapshots_die_with_volume: false,
        trash_s: None,
        ..Setup::new(&mut random).undisturbed()
    };
    let user = User::new(22, setup, random);
    user.take_snapshot(NAME);
    let copy = user.shell.with(|world, server| world.prepare_own_snapshot(server, policy));
    (user, copy)
}

/// The disk is lost, and a sync makes an empty claim and a snapshot of it. That can take the name of the good one.
#[test]
fn going_back_prefers_the_old_disk_and_destroys_no_snapshot() {
    for (later_name, is_old_copy_left) in [(NAME, true), ("nightly", true), (NAME, false)] {
        let (mut user, good) = user_with_snapshot(true, "Retain");
        user.have_accident();
        user.shell.gc(&user.rescue.clone(), None);
        user.shell.with(|_, server| {
            SNAPSHOT.remove(server, NAME);
            assert!(CLAIM.create(server, FIRST_CLAIM, json!({"spec": claim_spec()})));
        });
        user.take_snapshot(later_name);

        let restore = user.restore_command();
        let output = user.shell.gc(&restore, None).unwrap().to_string();
        let (_, survivor) = output.split_once("may have survived in ").unwrap();
        assert!(survivor.split(',').next().unwrap().ends_with(&good), "{output}");

        if !is_old_copy_left {
            user.lose_contents(&good);
        }
        user.shell.with(|_, server| CLAIM.remove(server, FIRST_CLAIM));
        let later = user.shell.with(|_, server| SNAPSHOT.get(server, later_name).unwrap());
        user.type_all(&format!("kubectl gc {restore} --from-snapshots"), COMMANDS_MAX + 1);
        let story = &user.shell.story;
        let left = user.shell.with(|_, server| SNAPSHOT.get(server, later_name));
        assert!(left.is_some_and(|left| left.uid() == later.uid() && !left.is_terminating()), "{story}");
        let rows = user.shell.with(|world, server| {
            let claim = CLAIM.get(server, FIRST_CLAIM);
            claim.and_then(|claim| world.first_rows.get(claim.text("spec.volumeName")).cloned())
        });
        assert_eq!(rows.map(|rows| rows.contains(ONLY_THERE)), Some(is_old_copy_left), "{story}");
        assert_eq!(story.contains("may be of a later disk"), !is_old_copy_left, "{story}");
    }
}

/// A snapshot in another deleted namespace has the same copy, and its content has the policy Delete. That has no status
/// yet, so the first question of `undo` does not find it.
#[test]
fn content_that_shares_the_copy_is_retained_too() {
    for is_applied_again in [false, true] {
        let (mut user, copy) = user_with_snapshot(false, "Retain");
        user.share_copy(&copy);
        user.have_accident();
        user.shell.with(|world, _| world.reapplied_content = is_applied_again.then(|| "sharer".into()));
        user.shell.gc(&user.rescue.clone(), None);

        assert!(user.shell.with(|world, _| world.reapplied_content.is_none()));
        let sharer = user.shell.with(|_, server| CONTENT.get(server, "sharer").unwrap());
        assert_eq!(sharer["spec"]["deletionPolicy"], "Retain", "{}", user.shell.story);
        assert!(!user.shell.story.contains("its data may be destroyed"), "{}", user.shell.story);
    }
}

#[test]
fn advice_to_keep_a_copy_names_all_its_contents() {
    let (mut user, copy) = user_with_snapshot(false, "Delete");
    user.share_copy(&copy);
    user.shell.with(|_, server| {
        CONTENT.set_status(server, "sharer", &json!({"snapshotHandle": copy}));
        for name in ["sharer", &copy] {
            CONTENT.set_finalizer(
                server,
                name,
                "snapshot.storage.kubernetes.io/volumesnapshotcontent-bound-protection",
                true,
            );
        }
        SNAPSHOT.set_finalizer(
            server,
            NAME,
            "snapshot.storage.kubernetes.io/volumesnapshot-bound-protection",
            true,
        );
    });
    user.have_accident();
    user.shell.gc(&format!("{} --dry-run", user.rescue), None);

    let story = &user.shell.story;
    let (_, advice) = story.split_once("To keep it, run at once:").expect(story);
    let (command, _) = advice.split_once("--type=merge").expect(story);
    assert!(command.contains(&copy) && command.contains("/sharer"), "{story}");
}

/// Its content is used again, and would go on saying that it is ready. Without its class, it never gets ready again.
#[test]
fn driver_is_asked_about_an_imported_snapshot_if_its_class_exists() {
    for class in ["copies", "deleted"] {
        let (mut user, copy) = user_with_snapshot(false, "Retain");
        user.shell
            .with(|_, server| SNAPSHOT.set_finalizer(server, NAME, "example.com/while-pods-stop", true));
        user.have_accident();
        user.type_all(&format!("kubectl gc {}", user.rescue), COMMANDS_MAX);
        user.shell.with(|_, server| {
            SNAPSHOT.set_finalizer(server, NAME, "example.com/while-pods-stop", true);
            let content = bound_content(server);
            CONTENT.patch(server, &content, &json!({"spec": {"volumeSnapshotClassName": class}}));
        });
        user.have_accident();
        user.shell.with(|world, _| world.copies.remove(&copy).unwrap());
        user.shell.gc(&user.undo_of_newest_namespace(), None);

        let story = &user.shell.story;
        let snapshot = user.shell.with(|_, server| SNAPSHOT.get(server, NAME).unwrap());
        assert!(!snapshot.is_terminating(), "{story}");
        assert_eq!(snapshot["status"]["readyToUse"] == true, class == "deleted", "{story}");
        assert_eq!(
            story.contains("nothing checks that its data still exists"),
            class == "deleted",
            "{story}"
        );
    }
}

impl User {
    /// A content in a terminating namespace names the copy too.
    fn share_copy(&self, copy: &str) {
        self.shell.with(|_, server| {
            let spec = json!({
                "driver": DRIVER, "deletionPolicy": "Delete", "source": {"snapshotHandle": copy},
                "volumeSnapshotRef": {"namespace": "staging", "name": NAME},
            });
            assert!(CONTENT.create(server, "sharer", json!({ "spec": spec })));
            NAMESPACE.create(server, "staging", json!({"metadata": {"finalizers": ["example.com/slow"]}}));
            NAMESPACE.delete(server, "staging");
            SNAPSHOT.set_finalizer(server, NAME, "example.com/while-pods-stop", true);
        });
    }

    fn take_snapshot(&self, name: &str) {
        let spec = json!({"volumeSnapshotClassName": "copies", "source": {"persistentVolumeClaimName": FIRST_CLAIM}});
        self.shell.with(|_, server| assert!(SNAPSHOT.create(server, name, json!({ "spec": spec }))));
    }

    /// Removes the contents of a copy, and lets the saved files say that it was never retained.
    fn lose_contents(&self, copy: &str) {
        self.shell.with(|_, server| {
            for content in CONTENT.list(server).iter().filter(|it| it["status"]["snapshotHandle"] == copy) {
                CONTENT.remove(server, content.name());
            }
        });
        let command = self.restore_command();
        for file in command.split(' ').filter(|word| std::path::Path::new(word).is_file()) {
            let text = std::fs::read_to_string(file).unwrap();
            std::fs::write(file, text.replace("deletionPolicy: 'Retain'", "deletionPolicy: 'Delete'"))
                .unwrap();
        }
    }

    fn undo_of_newest_namespace(&self) -> String {
        let namespace = self.shell.with(|_, server| NAMESPACE.get(server, "shop"));
        let folder = self.shell.folder("second");
        namespace.map_or(self.rescue.clone(), |namespace| format!("undo {} --save {folder}", namespace.uid()))
    }
}

impl World {
    /// Returns the name of its copy.
    fn prepare_own_snapshot(&mut self, server: &mut ApiServer, policy: &str) -> String {
        let name = bound_content(server);
        CONTENT.patch(server, &name, &json!({"spec": {"deletionPolicy": policy}}));
        self.copies.get_mut(&name).unwrap().rows.insert(ONLY_THERE.into());
        name
    }

    /// After the rescue is finished, the snapshot has its data, and one content with the earlier policy.
    fn judge_own_snapshot(&mut self, server: &ApiServer, copy: &str, policy: &str) {
        let contents = Vec::from_iter(
            CONTENT.list(server).into_iter().filter(|it| it["status"]["snapshotHandle"] == copy),
        );
        let snapshot = SNAPSHOT.get(server, NAME).unwrap_or_default();
        let is_back = matches!(&contents[..], [content] if content["spec"]["deletionPolicy"] == policy
            && snapshot["status"]["boundVolumeSnapshotContentName"] == content.name());
        if is_back && self.copies.contains_key(copy) {
            self.check.reached.insert(Situation::OwnSnapshotReturned);
        } else {
            self.check.violations.push(format!("OwnSnapshotNotBack: {snapshot} {contents:?}"));
        }
    }

    /// Whether this write to a content leaves the user's snapshot with its data.
    pub fn own_snapshot_is_safe(&self, server: &ApiServer, request: &Request) -> bool {
        let Some(content) = CONTENT.get(server, request.path().rsplit('/').next().unwrap()) else {
            return false;
        };
        let Some(snapshot) = SNAPSHOT.get(server, NAME).filter(|it| !it.is_terminating()) else {
            return false;
        };
        let is_bound = snapshot["status"]["boundVolumeSnapshotContentName"] == content.name();
        content["spec"]["volumeSnapshotRef"]["name"] == NAME
            && match request.method {
                Method::Delete => !is_bound && content["spec"]["deletionPolicy"] == "Retain",
                _ => is_bound,
            }
    }
}
