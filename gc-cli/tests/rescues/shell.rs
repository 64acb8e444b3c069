//! Runs `kubectl gc`, interrupts it, and stands in for kubectl in the commands that it prints.

use std::cell::RefCell;
use std::io::{self, Write};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use gc_cli::Terminal;
use gc_tests::http::Front;
use gc_tests::random::Random;
use gc_tests::sim::{ApiServer, FaultRule, Method};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::api::{APPLICATION, APPLICATION_SET, CLAIM, CONTENT, POD, RELEASE, SNAPSHOT, VOLUME};
use super::clock::{Clock, SeededScheduler};
use super::disturbance::{Disturbance, error};
use super::setup::Setup;
use super::world::World;

/// How long the user takes to begin a command.
const TYPING: Duration = Duration::from_secs(1);

pub struct Shell {
    front: Front,
    clock: Clock,
    world: Arc<Mutex<World>>,
    directory: TempDir,
    random: Random,
    /// Whether a request of the last command has failed.
    pub had_error: bool,
    /// The exit status of the last command that has ended.
    pub status: u8,
    /// The request of the next command with this number fails.
    pub failing_request: Option<usize>,
    /// The sync acts during the next command, after this many requests.
    pub sync_after: Option<usize>,
    /// Whether the user gives up if a snapshot is missing.
    pub insists_on_snapshots: bool,
    /// How many requests the last command has sent.
    pub requests: usize,
    pub story: String,
}

/// Ctrl-C comes after this many writes of a command, and then this many requests.
#[derive(Clone, Copy, Debug)]
pub struct Interruption {
    pub writes: usize,
    pub requests: usize,
}

/// The standard error of a command. An interrupted command ends when it next prints.
struct Screen<'a> {
    world: &'a Mutex<World>,
    is_interrupted: &'a AtomicBool,
}

impl Write for Screen<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.is_interrupted.load(Ordering::SeqCst) {
            resume_unwind(Box::new("interrupted"));
        }
        self.world.lock().unwrap().check.warnings += &String::from_utf8_lossy(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Shell {
    pub fn new(setup: Setup, seed: u64) -> Shell {
        let clock = Clock::new();
        let mut server = ApiServer::started_at(1, clock.now() - Duration::from_hours(72));
        server.simulated_time = Some(clock.now());
        let front = Front::start(server).unwrap();
        let world = Arc::new(Mutex::new(front.with(|server| World::new(setup, server))));
        Shell {
            front,
            clock,
            world,
            directory: TempDir::new().unwrap(),
            random: Random::new(!seed),
            had_error: false,
            status: 0,
            failing_request: None,
            sync_after: None,
            insists_on_snapshots: false,
            requests: 0,
            story: format!("{setup:?}\n"),
        }
    }

    /// Lets the controllers react afterwards.
    pub fn with<T>(&self, act: impl FnOnce(&mut World, &mut ApiServer) -> T) -> T {
        self.front.with(|server| {
            server.simulated_time = Some(self.clock.now());
            let mut world = self.world.lock().unwrap();
            let result = act(&mut world, server);
            world.settle(server);
            result
        })
    }

    pub fn folder(&self, name: &str) -> String {
        let path = self.directory.path().join(name);
        std::fs::create_dir_all(&path).unwrap();
        path.display().to_string()
    }

    /// Returns the output, or `None` if the command was interrupted. If it stops for a late snapshot, the user repeats the
    /// restore. If no snapshot can be taken, the user runs the printed command that goes on without one.
    pub fn gc(&mut self, arguments: &str, interruption: Option<Interruption>) -> Option<Value> {
        let told_before = self.story.len();
        let output = self.gc_once(arguments, interruption)?;
        let told = &self.story[told_before..];
        if !told.contains("a snapshot is missing") {
            return Some(output);
        }
        assert!(self.story.matches("a snapshot is missing").count() < 100, "it never ends:\n{}", self.story);
        let is_deletion = arguments.starts_with("delete");
        let lacks_volume = told.contains("is gone or cannot be read");
        let is_hopeless = self.with(|world, _| {
            world.check.has_unfinished_run |= !is_deletion;
            let lacks_disk = world.has_snapshot_without_disk || lacks_volume && world.setup.loses_first_disk;
            !world.setup.can_take_snapshots() || world.is_tenant || lacks_disk
        });
        if self.had_error || self.insists_on_snapshots {
            return Some(output);
        }
        if is_hopeless || is_deletion {
            let flag = if is_deletion { "--allow-data-loss" } else { "--no-snapshot" };
            let way_on = printed_command_with(flag, told).expect(&self.story).to_owned();
            return self.paste(&way_on);
        }
        match output["saved"]["file"].as_str() {
            Some(file) => self.gc(&format!("restore -f {file}"), None),
            None => self.gc(arguments, None),
        }
    }

    fn gc_once(&mut self, arguments: &str, interruption: Option<Interruption>) -> Option<Value> {
        let kubeconfig = crate::world::kubeconfig(&self.front);
        let mut line = format!("kubectl-gc {arguments} --yes -o json --kubeconfig {}", kubeconfig.display());
        if !arguments.contains("--save") {
            line += &format!(" --save {}", self.folder("later"));
        }
        if !arguments.contains("--timeout") {
            line += " --timeout 20s";
        }
        self.front.with(|server| self.clock.advance(server, TYPING));

        let command_seed = self.random.below(1 << 30) as u64;
        let random = Random::new(command_seed);
        let scheduler =
            SeededScheduler { clock: self.clock.clone(), random: RefCell::new(Random::new(!command_seed)) };
        let disturbance = self.with(|world, _| {
            world.check.disks_before = world.disks.clone();
            world.check.has_replaced |= arguments.contains("--replace");
            world.check.is_restoring = arguments.starts_with("restore");
            world.check.has_synced = false;
            world.check.waives_snapshots =
                arguments.contains("--no-snapshot") || arguments.contains("--allow-data-loss");
            let may_destroy =
                arguments.contains("--allow-data-loss") || arguments.contains("--delete-snapshots");
            world.check.is_finishing = arguments.contains("--finish") && !may_destroy;
            let is_rescuing = !arguments.starts_with("delete") && !arguments.contains("--finish");
            Arc::new(Mutex::new(Disturbance::new(world.setup, random, is_rescuing)))
        });
        disturbance.lock().unwrap().failing_request = self.failing_request.take();
        if let Some(requests) = self.sync_after.take() {
            disturbance.lock().unwrap().sync_after = Some(requests);
        }
        let is_interrupted = self.intercept(interruption, Arc::clone(&disturbance));
        let printed_before = self.with(|world, _| world.check.warnings.len());
        let mut screen = Screen { world: &self.world, is_interrupted: &is_interrupted };
        let mut out = Vec::new();
        let words = line.split_whitespace().map(Into::into);
        let run = || gc_cli::run(words, Terminal::default(), &mut out, &mut screen);
        let status = catch_unwind(AssertUnwindSafe(|| gc_threads::simulate(Rc::new(scheduler), run)));
        let is_interrupted = is_interrupted.load(Ordering::SeqCst);
        assert!(status.is_ok() || is_interrupted, "{line} has panicked after:\n{}", self.story);

        let output = (!is_interrupted).then(|| serde_json::from_slice(&out).unwrap_or_default());
        self.status = status.unwrap_or(self.status);
        self.had_error = disturbance.lock().unwrap().has_failed;
        self.requests = disturbance.lock().unwrap().requests;
        let warnings = self.with(|world, server| {
            server.faults.clear();
            world.read_screen(server);
            world.check.has_unfinished_run |= self.had_error;
            world.settle(server);
            match &output {
                Some(output) => world.judge_output(server, output, self.status),
                None => world.check.has_unfinished_run = true,
            }
            let outlast_command =
                arguments.contains("--finish") || arguments.starts_with("delete") && world.sync.is_some();
            world.pods_linger &= is_interrupted || self.had_error || outlast_command;
            world.check.is_restoring = false;
            world.check.is_finishing = false;
            world.write_row(server);
            world.retry_snapshots(server);
            world.reads.clear();
            world.resync(server);
            world.check.warnings[printed_before..].to_owned()
        });
        let end = output.as_ref().map_or(format!("{interruption:?}"), Value::to_string);
        self.story +=
            &format!("$ kubectl gc {arguments}\n{}{warnings}{end}\n", disturbance.lock().unwrap().story);
        self.story += &format!("({} requests until {})\n", self.requests, self.clock.now());
        output
    }

    /// Lets the world move before each request. From the interruption on, all requests fail.
    fn intercept(
        &self,
        mut interruption: Option<Interruption>,
        disturbance: Arc<Mutex<Disturbance>>,
    ) -> Arc<AtomicBool> {
        let is_interrupted = Arc::new(AtomicBool::new(false));
        let flag = Arc::clone(&is_interrupted);
        let world = Arc::clone(&self.world);
        let clock = self.clock.clone();
        self.front.before_each_request(move |server, request| {
            let mut world = world.lock().unwrap();
            server.simulated_time = Some(clock.now());
            world.before_request(server, request);
            clock.advance(server, world.latency_of(request));
            let is_write = request.method != Method::Get && !request.target.contains("dryRun");
            match &mut interruption {
                None => {}
                Some(Interruption { writes: 0, requests: 0 }) => {
                    flag.store(true, Ordering::SeqCst);
                    return server.faults.push(FaultRule::new("", error(400, "Ctrl-C")).times(1));
                }
                Some(Interruption { writes: 0, requests }) => *requests -= 1,
                Some(Interruption { writes, .. }) => *writes -= usize::from(is_write),
            }
            disturbance.lock().unwrap().before_request(&mut world, server, request);
        });
        is_interrupted
    }

    /// Runs a printed command. Returns the output of `kubectl gc`.
    pub fn paste(&mut self, command: &str) -> Option<Value> {
        let words = Vec::from_iter(command.split(' ').filter(|word| !word.starts_with("--kubeconfig")));
        let ["kubectl", verb, rest @ ..] = &words[..] else { panic!("unknown command: {command}") };
        if *verb == "gc" {
            return self.gc(&rest.join(" "), None);
        }
        self.story += &format!("$ {command}\n");
        for kind in [APPLICATION, APPLICATION_SET, RELEASE] {
            if *verb == "patch" && rest[0].starts_with(&format!("{}.", kind.name.to_lowercase())) {
                self.with(|world, server| world.patch_sync(server, kind, &patch_in(command), command));
                return None;
            }
        }
        let kind = match rest[0] {
            "pv" => VOLUME,
            "pvc" => CLAIM,
            "pod" | "pods" => POD,
            "volumesnapshot" => SNAPSHOT,
            "volumesnapshotcontent" => CONTENT,
            _ if *verb == "scale" => {
                self.with(|world, server| world.scale(server, command));
                return None;
            }
            _ => panic!("unknown command: {command}"),
        };
        let names = Vec::from_iter(rest[1..].iter().take_while(|word| !word.starts_with('-')));
        if command.contains("| kubectl gc restore") {
            let items =
                self.with(|_, server| Vec::from_iter(names.iter().filter_map(|it| kind.get(server, it))));
            let file = self.folder("pipe") + "/objects.json";
            std::fs::write(&file, json!({"apiVersion": "v1", "kind": "List", "items": items}).to_string())
                .unwrap();
            self.gc(&format!("restore -f {file}"), None);
        }
        for name in names {
            self.with(|_, server| match *verb {
                "delete" => kind.delete(server, name),
                "patch" => kind.patch(server, name, &patch_in(command)),
                _ => assert_eq!(*verb, "get", "{command}"),
            });
        }
        None
    }
}

/// The command of the plugin that has `flag`, among the lines of the standard error in `told`.
fn printed_command_with<'a>(flag: &str, told: &'a str) -> Option<&'a str> {
    let mut commands = told.lines().filter_map(|line| Some(&line[line.find("kubectl gc ")?..]));
    commands.find(|command| command.contains(flag))
}

/// The quoted argument of `-p`.
fn patch_in(command: &str) -> Value {
    let (_, quoted) = command.split_once(" -p ").unwrap();
    serde_saphyr::from_str(quoted.split(&quoted[..1]).nth(1).unwrap()).unwrap()
}
