//! R1b: changes of the configuration file apply without a restart.

use std::fs;

use gc_daemon::flags::Flags;

use crate::process::TempFile;
use crate::world::World;

const OBJECTS: &str = "cm/owner @ns\ncm/1 @ns owners=[cm/owner]\ncm/2 @ns owners=[cm/owner]";

#[test]
fn r1b_invalid_file_keeps_the_previous_settings() {
    let file = TempFile::new("apiVersion: gc-daemon/v1");
    let world = World::with(OBJECTS, &["--config", &file.path], |_| {});
    for (contents, line, is_outdated) in [
        ("cascade-limit: 1\nkube-api-qps: 5", "kube-api-qps has changed; restart gc-daemon", 1.0),
        ("cascade-limit: 1\norphan-wait-limit: 1h", "again; orphan-wait-limit=1h", 0.0),
        ("", "; the previous settings stay in effect", 1.0),
        ("cascade-limt: 9", "did you mean --cascade-limit?", 1.0),
    ] {
        fs::write(&file.path, contents).unwrap();
        world.daemon.wait_for_log_count(line, 1);
        assert_eq!(world.daemon.metric("gc_config_outdated"), Some(is_outdated), "{contents}");
    }
    let flags = world.daemon.page("/flagz").1;
    assert!(flags.contains("cascade-limit=1\n") && flags.contains("kube-api-qps=0\n"), "{flags}");
    world.delete("cm/owner @ns", "Background");
    world.until("the limit applies", |world| world.daemon.metric("gc_held_cascades") == Some(1.0));
}

#[test]
fn r1b_empty_list_removes_the_limit() {
    let file = TempFile::new("cascade-limit: [1]");
    let world = World::with(OBJECTS, &["--config", &file.path], |_| {});
    fs::write(&file.path, "cascade-limit: []").unwrap();
    world.daemon.wait_for_log("read the configuration file again; cascade-limit=");
    world.fence("cm");
    world.delete("cm/owner @ns", "Background");
    world.becomes(&[]);
}

#[test]
fn r1b_sighup_reads_the_file_again() {
    let file = TempFile::new("cascade-limit: 1");
    let world = World::with(OBJECTS, &["--config", &file.path], |_| {});
    world.daemon.signal("HUP");
    world.daemon.wait_for_log_count("read the configuration file again", 1);
}

#[test]
fn r1b_sighup_without_a_file_is_ignored() {
    let world = World::with(OBJECTS, &[], |_| {});
    world.daemon.signal("HUP");
    world.daemon.wait_for_log("ignored SIGHUP: there is no --config file to read again");
    world.delete("cm/owner @ns", "Background");
    world.becomes(&[]);
}

#[test]
fn r1_configz_is_a_valid_configuration_file() {
    let world = World::with(OBJECTS, &["--cascade-limit=5,pods=1:5%"], |_| {});
    let file = TempFile::new(&world.daemon.page("/configz").1);
    let flags = Flags::from_args(["gc-daemon", "--config", &file.path]).unwrap();
    assert_eq!(flags.values["cascade-limit"], "5,pods=1:5%");
    assert!(world.daemon.page("/statusz").1.contains("Binary version: "));
}
