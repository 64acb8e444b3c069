//! Checks rules that the compiler cannot check: the layers of crates and modules, what all crates must not use, and
//! that the documentation matches the code.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

mod audit;
mod imports;
mod layers;
mod product_lines;
mod readmes;
mod tables;
mod tree;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Component, Path, PathBuf};
use std::process::Command;

use crate::product_lines::product_lines;
use crate::tree::{all_rust_files, crate_of, crates, dependencies, entries, read, root, rust_files};

#[test]
fn top_level_has_at_most_14_folders() {
    let folders: Vec<String> = entries("").into_iter().filter(|path| root().join(path).is_dir()).collect();
    assert!(folders.len() <= 14, "put a new crate into the folder of its layer: {folders:?}");
}

/// Resolves `..` in a relative path. Returns an empty path if it leaves the repository.
fn normalized(path: &Path) -> PathBuf {
    let mut result = PathBuf::new();
    for component in path.components() {
        match component {
            Component::ParentDir if !result.pop() => return PathBuf::new(),
            Component::ParentDir | Component::CurDir => {}
            _ => result.push(component),
        }
    }
    result
}

#[test]
fn no_path_attribute_leaves_its_crate() {
    for (file, source) in all_rust_files() {
        for rest in source.lines().filter_map(|line| line.trim_start().strip_prefix("#[path = \"")) {
            let module = normalized(&Path::new(&file).with_file_name(rest.split('"').next().unwrap()));
            let folder = crate_of(&file).folder;
            let is_inside =
                module.starts_with(&folder) && crate_of(module.to_str().unwrap()).folder == folder;
            assert!(is_inside, "{file} includes {}; share it through tests/fixtures", module.display());
        }
    }
}

#[test]
fn x6_only_named_cli_modules_can_write() {
    // gc-client cannot change an object without a `Writer`.
    let files = rust_files("gc-cli/src").into_iter().filter(|(_, source)| source.contains("Writer"));
    let allowed = ["gc-cli/src/driver/sender.rs"];
    assert_eq!(files.map(|(file, _)| file).collect::<Vec<_>>(), allowed);
}

#[test]
fn reusable_crates_have_no_internal_dependencies() {
    for name in ["gc-graph", "gc-queue", "gc-core/crates/gc-owners"] {
        let manifest = read(format!("{name}/Cargo.toml"));
        let ours: Vec<_> = dependencies(&manifest, "dev-dependencies")
            .into_iter()
            .filter(|d| d.starts_with("gc-"))
            .collect();
        assert!(ours.is_empty(), "{name} is to build and pass alone, but its tests need {ours:?}");
    }
}

#[test]
fn no_dependency_is_an_async_runtime() {
    let lock = read("Cargo.lock");
    let names =
        lock.lines().filter_map(|line| line.strip_prefix("name = \"")).map(|name| name.trim_end_matches('"'));
    for name in names {
        let is_runtime = ["tokio", "hyper", "futures-executor", "smol", "mio", "reqwest", "h2"]
            .contains(&name)
            || name.starts_with("async-");
        assert!(
            !is_runtime,
            "{name} is in Cargo.lock: this program is threads and blocking calls, so that it can be audited; \
             `cargo tree -i {name}` says what brought it"
        );
    }
}

#[test]
fn only_one_call_is_unsafe() {
    const UNSAFE_FILE: &str = "gc-daemon/src/static_glibc.rs";
    assert!(read("Cargo.toml").contains("\nunsafe_code = \"deny\"\n"));
    for (file, source) in all_rust_files() {
        let is_exception = |line: &str| {
            line.contains("unsafe_code")
                && !["#![forbid(unsafe_code)]", "#![deny(unsafe_code)]"].contains(&line)
        };
        let is_exempt = file == UNSAFE_FILE || file.ends_with("architecture/main.rs");
        assert!(is_exempt || !source.lines().any(is_exception), "{file} allows unsafe code");
    }
    assert_eq!(read(UNSAFE_FILE).matches("unsafe {").count(), 1);
}

#[test]
fn crates_forbid_unsafe_code_and_have_readmes() {
    for package in crates() {
        for file in package.root_files() {
            let level = if file.ends_with("gc-daemon/src/main.rs") { "deny" } else { "forbid" };
            let attribute = format!("#![{level}(unsafe_code)]");
            assert!(read(&file).contains(&attribute), "{} allows unsafe code", file.display());
        }
        // A package inside of xtask is described there.
        let name = if package.folder.starts_with("xtask/") { "xtask" } else { &package.folder };
        let readme = read(format!("{name}/README.md"));
        assert!(readme.contains("```"), "{name}/README.md has no example");
    }
}

#[test]
fn gc_queue_does_not_mention_kubernetes() {
    for (file, source) in rust_files("gc-queue/src") {
        // Skip tests, because they may be named after public bug reports, such as `kubernetes_…`.
        if file.contains("tests") {
            continue;
        }
        for line in product_lines(&source) {
            assert!(!line.code.to_lowercase().contains("kubernetes"), "{file}:{}", line.number);
        }
    }
}

#[test]
fn nothing_is_ignored_unfinished_or_deprecated() {
    for (file, source) in all_rust_files() {
        if file.ends_with("architecture/main.rs") {
            continue;
        }
        for word in ["#[ignore", "FIXME", "XXX", "todo!(", "unimplemented!(", "#[deprecated"] {
            assert!(!source.contains(word), "{file} has {word}");
        }
    }
}

/// Most crates set `autotests = false` to link their tests into one binary. Cargo then silently skips test files that
/// are not declared as a module or a test target.
#[test]
fn every_test_file_is_compiled() {
    for package in crates() {
        let (name, manifest) = (package.folder, package.manifest);
        let files = rust_files(&format!("{name}/tests"));
        let declared: String =
            files.iter().filter(|(file, _)| file.ends_with("main.rs")).map(|f| &*f.1).collect();
        for (file, _) in files.iter().filter(|_| manifest.contains("autotests = false")) {
            let path = file.strip_prefix(&format!("{name}/tests/")).unwrap();
            let module = match path.split_once('/') {
                None => path.trim_end_matches(".rs"),
                Some((folder, "main.rs" | "mod.rs")) => folder,
                Some(_) => continue,
            };
            let is_program = module == "main" || manifest.contains(&format!("\nname = \"{module}\"\n"));
            let is_module = declared.contains(&format!("mod {module};\n"));
            assert!(is_program || is_module, "{file} is not run: add it to {name}/tests/main.rs");
        }
    }
}

/// The parts of `text` that are enclosed in backticks.
fn quoted(text: &str) -> impl Iterator<Item = &str> {
    text.split('`').skip(1).step_by(2)
}

/// The variants of the public enums of the random tests whose name is `enumeration`.
fn variants(enumeration: &str) -> BTreeSet<String> {
    let opening = format!("pub enum {enumeration} {{\n");
    let is_name = |line: &str| line.starts_with(|first: char| first.is_ascii_uppercase());
    let mut found = BTreeSet::new();
    for (_, source) in
        ["tests/src/simulation", "tests/suites/src/differential"].into_iter().flat_map(rust_files)
    {
        let Some((_, body)) = source.split_once(&opening) else { continue };
        let body = body.split_once("\n}").map_or(body, |(body, _)| body);
        let names = body.lines().map(str::trim).filter(|line| is_name(line));
        found.extend(names.map(|name| name.trim_end_matches(',').split(['(', ' ']).next().unwrap().into()));
    }
    found
}

/// Whether a test suite has a check, mistake or scenario called `name`. `way` is its name in docs/dev/hazards.md.
fn is_tried_by(way: &str, name: &str) -> bool {
    let (of, variant) = name.split_once("::").unwrap_or(("", name));
    let is_variant = || variants(of).contains(variant);
    match (way, of) {
        ("simulation", "Check") | ("differential", "Feature") => is_variant(),
        ("simulation", "Mistake") => {
            read("tests/src/simulation/known.rs").contains(&format!("\"{variant}\""))
        }
        ("small worlds", "Check") => {
            let searched = ["search", "machine"]
                .map(|file| read(format!("tests/src/simulation/small_worlds/{file}.rs")).contains(name));
            is_variant() && searched.contains(&true)
        }
        ("small worlds", "Mistake") => {
            read("tests/examples/find-mistake.rs").contains(&format!("\"{variant}\""))
        }
        ("differential", "") => {
            read("tests/suites/src/differential/intended.rs").contains(&format!("name: \"{name}\""))
                || root().join(format!("tests/suites/src/differential/{name}.rs")).exists()
        }
        ("e2e" | "chaos", "") => rust_files(&format!("tests/suites/src/{way}"))
            .iter()
            .any(|(file, source)| file.contains("scenarios") && source.contains(&format!("\"{name}\""))),
        ("assumptions", "") => {
            read("tests/suites/src/assumptions/mod.rs").contains(&format!("Check {{ name: \"{name}\""))
        }
        _ => false,
    }
}

#[test]
fn safety_page_names_existing_tests_and_code() {
    let sources: String = all_rust_files().into_iter().map(|(_, source)| source).collect();
    let functions: String = sources.lines().filter(|line| line.contains("fn ")).collect();
    let page = read("docs/dev/hazards.md");
    let hazards = page.split_once("## Hazards and their tests").expect("a section on hazards").1;
    let rows: Vec<Vec<&str>> = hazards
        .lines()
        .filter(|line| line.starts_with("| ") && !line.starts_with("| hazard"))
        .map(|line| line.trim_matches('|').split(" | ").collect())
        .collect();
    assert!(10 < rows.len(), "the table of hazards is not where this test looks for it");
    for row in rows {
        let [hazard, _, places, checks] = row[..] else { panic!("not four columns: {row:?}") };
        let (tests, others) = checks.split_once("; ").map_or((checks, ""), |(tests, others)| (tests, others));
        for check in quoted(tests) {
            let name = check.trim_end_matches('…');
            assert!(functions.contains(&format!("fn {name}")), "{hazard}: no test is called {check}");
        }
        assert!(quoted(tests).next().is_some(), "{hazard}: no test would notice");
        for other in others.split("; ").filter(|other| !other.is_empty()) {
            let (way, names) =
                other.split_once(": ").unwrap_or_else(|| panic!("{hazard}: no way in {other}"));
            assert!(quoted(names).next().is_some(), "{hazard}: {way} names nothing");
            for name in quoted(names) {
                assert!(is_tried_by(way.trim(), name), "{hazard}: {way} has no {name}");
            }
        }
        for place in quoted(places) {
            assert!(exists(place, &sources), "{hazard}: there is no {place}");
        }
    }
}

/// Whether `place` is an existing path, or an identifier that occurs in the sources.
fn exists(place: &str, sources: &str) -> bool {
    if place.contains('/') {
        return root().join(place).exists();
    }
    sources.contains(place.rsplit("::").next().unwrap())
}

#[test]
fn each_assumption_about_servers_has_a_check() {
    let sources: String = all_rust_files().into_iter().map(|(_, source)| source).collect();
    let list = read("tests/suites/src/assumptions/mod.rs");
    let names = list.split(" name: \"").skip(1).map(|rest| rest.split('"').next().unwrap());
    let checks: BTreeSet<&str> = names.collect();
    assert!(20 < checks.len(), "the list of checks is not where this test looks for it");

    let page = read("docs/dev/assumptions.md");
    let is_row = |line: &&str| line.starts_with("| ") && !line.ends_with("| Check |");
    let mut named = BTreeSet::new();
    for row in page.lines().filter(is_row) {
        let cells: Vec<&str> = row.trim_matches('|').split(" | ").collect();
        let of_row: Vec<&str> = quoted(cells.last().unwrap()).collect();
        assert!(!of_row.is_empty(), "no check tries to break this: {row}");
        named.extend(of_row);
        // The first table is the only one with three columns. Its second column has paths and identifiers.
        let places = if cells.len() == 3 { cells[1] } else { "" };
        for place in quoted(places) {
            assert!(exists(place, &sources), "docs/dev/assumptions.md: there is no {place}");
        }
    }
    assert_eq!(
        named, checks,
        "docs/dev/assumptions.md and `cargo xtask assumptions` must have the same checks"
    );
}

/// Whether a word is the ID of a requirement, such as `S3` or `G5b`.
fn is_requirement_id(word: &str) -> bool {
    let number = word.get(1..).unwrap_or_default();
    let number = number.strip_suffix(|letter: char| letter.is_ascii_lowercase()).unwrap_or(number);
    word.starts_with(['D', 'F', 'G', 'N', 'O', 'P', 'Q', 'R', 'S', 'T', 'X'])
        && (1..=2).contains(&number.len())
        && number.bytes().all(|b| b.is_ascii_digit())
}

/// The requirement IDs at the start of a test name, for example S3 and D16 for `s3_d16_a_list_…`.
fn requirements_of_test(name: &str) -> impl Iterator<Item = String> {
    let capitalized = |word: &str| format!("{}{}", word[..1].to_uppercase(), &word[1..]);
    let words = name.split('_').filter(|word| !word.is_empty());
    words.map(capitalized).take_while(|word| is_requirement_id(word))
}

#[test]
fn every_requirement_is_defined_and_tested() {
    let page = read("docs/dev/requirements.md");
    let definitions = page.lines().filter_map(|line| line.strip_prefix("**")?.split_once(". "));
    let definitions: BTreeMap<&str, &str> = definitions.filter(|(id, _)| is_requirement_id(id)).collect();
    let mut tested = BTreeSet::new();
    for (file, source) in all_rust_files() {
        for comment in source.lines().filter_map(|line| Some(line.split_once("// ")?.1)) {
            let words = comment.split(|c: char| !c.is_ascii_alphanumeric());
            for id in words.filter(|word| is_requirement_id(word)) {
                assert!(
                    definitions.contains_key(id),
                    "{file}: docs/dev/requirements.md does not define {id}"
                );
            }
        }
        let functions = source.lines().filter_map(|line| line.trim_start().strip_prefix("fn "));
        tested.extend(functions.flat_map(requirements_of_test));
    }
    for script in ["tests/suites/scripts/deploy", "xtask/scripts/dist"].map(read) {
        let functions = script.lines().filter_map(|line| line.strip_suffix("() {"));
        tested.extend(functions.flat_map(requirements_of_test));
    }
    for (id, text) in definitions {
        let is_planned = text.contains("*Planned.*");
        assert!(is_planned || tested.contains(id), "no test is named after {id}");
    }
}

#[test]
fn every_dependency_is_explained() {
    let guide = read("docs/dev/audit.md");
    let table = guide.split_once("## Dependencies").expect("a section on dependencies").1;
    let named: BTreeSet<&str> = table
        .lines()
        .filter_map(|line| line.strip_prefix("| "))
        .filter_map(|line| line.split(" | ").next())
        .flat_map(|cell| cell.split('(').next().unwrap().split(", "))
        .map(str::trim)
        .filter(|name| !name.is_empty() && *name != "crate")
        .collect();
    let used: BTreeSet<String> = dependencies(&read("Cargo.toml"), "workspace.dependencies")
        .into_iter()
        .filter(|name| !name.starts_with("gc-"))
        .collect();
    for name in &used {
        assert!(named.contains(name.as_str()), "docs/dev/audit.md does not say what {name} is for");
    }
    for name in named {
        assert!(used.contains(name), "docs/dev/audit.md speaks of {name}, which is not a dependency");
    }
}

#[test]
fn r10_static_pod_matches_the_deployment() {
    let deployment = read("deploy/deployment.yaml");
    let (_, container) = deployment.split_once("\n        securityContext:\n").expect("a securityContext");
    let (settings, _) = container.split_once("---\n").expect("a second manifest");
    let settings = settings.replace("\n    ", "\n").replacen("    ", "", 1);
    let pod = read("deploy/static-pod.yaml");
    assert!(pod.ends_with(&settings), "the container in deploy/static-pod.yaml must end with\n{settings}");
}

#[test]
fn r10c_chart_has_the_current_version() {
    let file = "deploy/chart/Chart.yaml";
    for key in ["version: ", "appVersion: "] {
        let line = format!("{key}{}\n", env!("CARGO_PKG_VERSION"));
        assert!(read(file).contains(&line), "{file} must contain {line}");
    }
}

/// The names of all time series in the snapshot of gc-daemon's metrics, including the series of each histogram.
fn time_series() -> BTreeSet<String> {
    let page =
        read("run/gc-telemetry/tests/metrics.prometheus.txt") + &read("gc-daemon/tests/extra-metrics.txt");
    let types = page.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split_once(' '));
    types
        .flat_map(|(name, kind)| {
            let suffixes: &[&str] =
                if kind == "histogram" { &["", "_bucket", "_sum", "_count"] } else { &[""] };
            suffixes.iter().map(move |suffix| format!("{name}{suffix}"))
        })
        .collect()
}

#[test]
fn r11_alerts_dashboard_and_docs_use_existing_metrics() {
    let known = time_series();
    let prefixes: BTreeSet<&str> = known.iter().filter_map(|name| name.split('_').next()).collect();
    let files =
        ["docs", "docs/dev", "deploy/monitoring"].map(|folder| fs::read_dir(root().join(folder)).unwrap());
    let paths = files.into_iter().flatten().map(|entry| entry.unwrap().path()).filter(|path| path.is_file());
    // The hazards and the upgrade steps name tests and modules, some of which begin like metrics.
    let paths = paths.filter(|path| !path.ends_with("upgrade.md"));
    let paths =
        paths.filter(|path| !path.ends_with("hazards.md")).chain([root().join("gc-daemon/METRICS.md")]);
    for path in paths.filter(|path| path.extension().is_none_or(|extension| extension != "png")) {
        let text = fs::read_to_string(&path).unwrap();
        let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        for word in
            words.filter(|word| word.split_once('_').is_some_and(|(start, _)| prefixes.contains(start)))
        {
            let is_crate = ["gc_daemon", "gc_client", "gc_envtest"].contains(&word);
            assert!(is_crate || known.contains(word), "{}: gc-daemon has no metric {word}", path.display());
        }
    }
}

#[test]
fn r11_each_alert_has_a_section() {
    let (rules, page) = (read("deploy/monitoring/alerts.yaml"), read("docs/alerts.md"));
    let alerts: Vec<&str> = rules.lines().filter_map(|line| line.trim().strip_prefix("- alert: ")).collect();
    let sections: Vec<&str> = page.lines().filter_map(|line| line.strip_prefix("## Gc")).collect();
    assert_eq!(alerts, sections.iter().map(|name| format!("Gc{name}")).collect::<Vec<_>>());
    let links = rules.lines().filter_map(|line| line.trim().strip_prefix("runbook_url: docs/alerts.md#"));
    assert_eq!(links.collect::<Vec<_>>(), alerts.iter().map(|name| name.to_lowercase()).collect::<Vec<_>>());
}

#[test]
fn ci_runs_the_commands_of_the_readme() {
    let readme = read("README.md");
    let gate = read(".ci/run") + &read("xtask/src/steps/gate.rs");
    for command in ["cargo xtask demo", "cargo test --workspace"] {
        assert!(readme.contains(&format!("\n$ {command}\n")), "README.md does not show {command}");
        assert!(gate.contains(&format!("\"{command}")), ".ci/run does not run {command}");
    }
    let extra = read("xtask/src/steps/slow.rs");
    assert!(extra.contains(" --example tree "), "no step runs the example of gc-graph/README.md");
    let example =
        readme.split('`').find(|code| code.contains("gctest.")).expect("README.md has a line of Go");
    let test = read("contrib/gctest/example/cascade_test.go");
    assert!(test.contains(example), "the example in README.md is not in cascade_test.go");
    assert!(gate.contains("go -C contrib/gctest/example test "), ".ci/run does not run cascade_test.go");
}

#[test]
fn nothing_leads_to_the_other_crate_gc_core() {
    assert!(read("gc-core/Cargo.toml").contains("\nname = \"gc-decisions\"\n"));
    let readmes = ["README.md", "gc-core/README.md", "gc-graph/README.md", "gc-queue/README.md"];
    for (file, text) in readmes.map(|file| (file, read(file))) {
        for from_registry in ["cargo add gc-core", "gc-core = \"", "docs.rs/gc-core", "crates/gc-core"] {
            assert!(!text.contains(from_registry), "{file} has {from_registry}");
        }
    }
}

#[test]
fn demo_and_tests_build_the_same_dependencies() {
    let built = |packages: &[&str]| -> BTreeSet<String> {
        let mut tree = Command::new(env!("CARGO"));
        tree.args(["tree", "--offline", "--prefix=none", "--format={p} {f}"]).args(packages);
        let output = tree.output().expect("cargo runs");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let lines = String::from_utf8(output.stdout).expect("cargo prints UTF-8");
        lines.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
    };
    let of_tests = built(&["--workspace"]);
    let of_demo = built(&["--package=gc-daemon", "--package=playground", "--edges=normal,build"]);
    // Ignore gc-tests, whose features differ on purpose: the demo builds it without the simulation.
    let only_in_demo: Vec<&String> =
        of_demo.difference(&of_tests).filter(|it| !it.starts_with("gc-tests ")).collect();
    assert!(
        only_in_demo.is_empty(),
        "`cargo test` builds these again after `cargo xtask demo`, with other features; add the features to \
         tests/playground/Cargo.toml: {only_in_demo:#?}"
    );
}
