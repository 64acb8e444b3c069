//! Chooses the tests of a run.

use crate::e2e::cluster;
use crate::e2e::scenario::Scenario;
use crate::e2e::scenarios;
use crate::e2e::scenarios::kubectl::{TABLES, Table};
use crate::e2e::skipped::Skipped;
use crate::support::failure::{Result, ensure};
use crate::support::flags::{CollectorKind, E2e, Provider};
use crate::support::suite;

pub struct Selection {
    pub scenarios: Vec<&'static Scenario>,
    pub tables: Vec<&'static Table>,
    pub skipped: Skipped,
}

impl Selection {
    /// The tests that the flags run or list.
    pub fn new(flags: &E2e) -> Result<Selection> {
        let names =
            scenarios::all().map(|scenario| scenario.name).chain(TABLES.iter().map(|table| table.name));
        let names: Vec<&str> = names.collect();
        for name in &flags.skip {
            ensure(names.contains(&name.as_str()), || {
                format!("--skip {name}: no test has this name; see --list")
            })?;
        }
        let names = suite::choose(&names, |name| name, &flags.suite.only)?;
        let tests_daemon = flags.collector == CollectorKind::Daemon;
        let scenarios =
            scenarios::all().filter(|it| flags.row.is_empty() && (tests_daemon || it.suits_reference));
        let scenarios: Vec<&Scenario> = scenarios.filter(|it| names.contains(&&it.name)).collect();
        let tables: Vec<&Table> =
            TABLES.iter().filter(|it| tests_daemon && names.contains(&&it.name)).collect();
        let mut selection = Selection { scenarios, tables, skipped: Skipped::default() };
        if !flags.suite.list {
            selection.leave_out(flags, cluster::provider(flags)?);
        }
        Ok(selection)
    }

    pub fn names(&self) -> Vec<&'static str> {
        let scenarios = self.scenarios.iter().map(|scenario| scenario.name);
        scenarios.chain(self.tables.iter().map(|table| table.name)).collect()
    }

    /// Removes the tests that `--skip` names, or that need another provider.
    fn leave_out(&mut self, flags: &E2e, provider: Provider) {
        let Selection { scenarios, tables, skipped } = self;
        scenarios.retain(|scenario| !skipped.add(scenario.name, scenario.unmet_need_of(provider)));
        let can_build_image = cfg!(target_os = "linux") || flags.dist;
        scenarios.retain(|scenario| {
            let lacks_image = scenario.needs_image() && !can_build_image;
            let need = "Linux: its image has a static gc-daemon, which is built on this machine";
            !skipped.add(scenario.name, lacks_image.then(|| need.to_owned()))
        });
        let tables_need =
            (provider != Provider::Rig).then(|| "--provider rig: it starts its own API server".to_owned());
        tables.retain(|table| !skipped.add(table.name, tables_need.clone()));
        let if_left_out =
            |name: &str| flags.skip.iter().any(|it| it == name).then(|| "a run without --skip".to_owned());
        scenarios.retain(|scenario| !skipped.add(scenario.name, if_left_out(scenario.name)));
        tables.retain(|table| !skipped.add(table.name, if_left_out(table.name)));
    }
}
