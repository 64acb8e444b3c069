//! Combines the command line and the `--config` file.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, CommandFactory, FromArgMatches};

use super::defs::{Flags, long_names};
use super::exit::Exit;
use super::missing::{missing_feature, without_missing_features};
use crate::config_file::{self, Contents, FileError};
use crate::features::Feature;

/// Flags that may be given only once, because they select the cluster, a configuration file or an output path. If both
/// a wrapper script and its caller set one of them, the last value must not win silently.
const ONLY_ONCE: [&str; 6] = ["config", "kubeconfig", "context", "ttl_config", "journal_file", "record"];
/// Flags without a default whose empty value in the `--config` file is refused. It may come from an unset variable, and
/// ignoring it could select the wrong cluster, or all namespaces.
const NEVER_EMPTY: [&str; 3] = ["kubeconfig", "context", "namespaces"];
/// Flags without which more is deleted or destroyed. An unset variable, or a file that was cut off, must not turn them
/// off, so only `[]` means none.
const SAFEGUARDS: [&str; 7] = [
    "cascade-limit",
    "dry-run-for",
    "gc-ignored-resources",
    "keep-volumes-classes",
    "keep-volumes-for",
    "trash-dir",
    "ttl-config",
];
/// The variable with the default of `--journal-file`. If the systemd unit passed the flag instead, users could set
/// neither the flag nor its key in the `--config` file.
const JOURNAL_FILE_VARIABLE: &str = "GC_DAEMON_JOURNAL_FILE";

impl Flags {
    /// Parses a command line. The first argument is the program name. `Err` contains the text to print and the exit
    /// code, also for `--help` and `--version`.
    pub fn from_args(args: impl IntoIterator<Item: Into<OsString>>) -> Result<Flags, Exit> {
        Flags::parse_with(args.into_iter().map(Into::into).collect(), config_file::read)
    }

    /// Parses the same command line again with new contents of the `--config` file.
    pub(crate) fn with_file(&self, contents: Result<Contents, FileError>) -> Result<Flags, Exit> {
        Flags::parse_with(self.command_line.clone(), |_| contents)
    }

    fn parse_with(
        command_line: Vec<OsString>,
        read: impl FnOnce(&Path) -> Result<Contents, FileError>,
    ) -> Result<Flags, Exit> {
        let (mut matches, mut from_file) = (Flags::matches(&command_line)?, Contents::new());
        if let Some(file) = matches.get_one::<PathBuf>("config") {
            let fail =
                |problem: FileError| Exit::bad_flag(&format!("--config {}: {problem}", file.display()));
            from_file = read(file).map_err(fail)?;
            let mut args = command_line.clone();
            args.splice(1..1, Flags::file_args(&from_file, &matches).map_err(fail)?);
            matches = Flags::matches(&args)?;
        }
        let mut flags = Flags::from_arg_matches(&matches).map_err(|e| Exit::from_clap(&e))?;
        if flags.config.is_some() {
            (flags.command_line, flags.from_file) = (command_line, from_file);
        }
        flags.check_features(&matches).map_err(|problem| Exit::bad_flag(&problem))?;
        // An explicit `--dry-run=false` stays, so that the check refuses it.
        if flags.dry_run_for.is_some() && matches.value_source("dry_run") != Some(ValueSource::CommandLine) {
            flags.dry_run = true;
        }
        flags.check_combinations().map_err(|problem| Exit::bad_flag(&problem.to_string()))?;
        flags.warnings = flags.ineffective_flag_warnings(&matches);
        flags.values = values(&matches);
        flags.values.insert("dry-run".into(), flags.dry_run.to_string());
        // The systemd unit sets the variable for every build.
        if Feature::Journal.is_built() {
            flags.apply_default_journal_file();
        }
        Ok(flags)
    }

    fn apply_default_journal_file(&mut self) {
        let is_chosen = self.journal_file.is_some() || self.from_file.contains_key("journal-file");
        if !is_chosen
            && let Some(path) = std::env::var_os(JOURNAL_FILE_VARIABLE).filter(|path| !path.is_empty())
        {
            self.values.insert("journal-file".into(), path.to_string_lossy().into_owned());
            self.journal_file = Some(path.into());
        }
    }

    fn matches(args: &[OsString]) -> Result<ArgMatches, Exit> {
        let command = without_missing_features(Flags::command()).mut_args(|arg| {
            let id = arg.get_id().clone();
            let is_list = matches!(arg.get_action(), ArgAction::Append);
            if is_list || ONLY_ONCE.contains(&id.as_str()) { arg } else { arg.overrides_with(id) }
        });
        let matches = command.try_get_matches_from(args);
        matches.map_err(|e| Exit::wrong_dash(&e, args).unwrap_or_else(|| Exit::from_clap(&e)))
    }

    /// Converts the `--config` file to arguments, omitting flags that the command line sets.
    fn file_args(contents: &Contents, given: &ArgMatches) -> Result<Vec<OsString>, FileError> {
        let mut command = Flags::command();
        command.build();
        let mut args = Vec::new();
        for (name, setting) in contents.iter().filter(|(name, _)| *name != "apiVersion") {
            if name == "config" {
                return Err(FileError::NamesAnotherFile);
            }
            let flag = command.get_arguments().find(|arg| long_names(arg).any(|it| it == name));
            if let Some(other) =
                flag.and_then(Arg::get_long).filter(|it| it != name && contents.contains_key(*it))
            {
                return Err(FileError::Alias { key: name.clone(), of: other.to_owned() });
            }
            let may_be_empty =
                |it: &Arg| it.get_default_values().is_empty() && !NEVER_EMPTY.contains(&name.as_str());
            let arg = match setting.text.as_str() {
                "" if SAFEGUARDS.contains(&name.as_str()) && !setting.is_empty_list => {
                    return Err(FileError::NoList { key: name.clone(), line: setting.line });
                }
                "" if flag.is_some_and(may_be_empty) => continue,
                "" if flag.is_some() => {
                    return Err(FileError::NoValue { key: name.clone(), line: setting.line });
                }
                value => format!("--{name}={value}"),
            };
            // Parse each flag on its own first, so that the error for an invalid one can name the `--config` file.
            Flags::matches(&["gc-daemon".into(), (&arg).into()])
                .map_err(|exit| FileError::Flag(exit.problem().to_owned()))?;
            let is_given =
                |it: &Arg| given.value_source(it.get_id().as_str()) == Some(ValueSource::CommandLine);
            if !flag.is_some_and(is_given) {
                args.push(arg.into());
            }
        }
        Ok(args)
    }
}

fn values(matches: &ArgMatches) -> BTreeMap<String, String> {
    let command = Flags::command();
    let flags = command.get_arguments().filter(|flag| missing_feature(flag).is_none()).filter_map(|flag| {
        let values = matches.get_raw(flag.get_id().as_str()).into_iter().flatten();
        let values: Vec<_> = values.map(|value| value.to_string_lossy()).collect();
        Some((flag.get_long()?.to_owned(), values.join(",")))
    });
    flags.collect()
}
