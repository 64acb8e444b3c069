//! Shell completion. kubectl runs the script deploy/kubectl_complete-gc, which calls the hidden subcommand
//! `__complete`.

use std::io::Write;

use clap::{Arg, Command, CommandFactory};

use crate::args::{Args, Connection};
use crate::cluster::Cluster;
use crate::failure::Failure;

/// Prints the completions of the last word, followed by `:4`, the Cobra directive that disables file name completion.
pub(crate) fn complete(
    connection: &Connection,
    words: &[String],
    out: &mut dyn Write,
) -> Result<(), Failure> {
    let (word, before) = words.split_last().map_or(("", words), |(last, before)| (last.as_str(), before));
    let args = Args::command();
    let (mut command, mut objects) = (&args, Vec::new());
    let mut connection = connection.clone();
    let is_namespace = before
        .last()
        .is_some_and(|flag| ["-n", "--namespace", "--daemon-namespace"].contains(&flag.as_str()));
    let mut before = before.iter();
    while let Some(word) = before.next() {
        match word.as_str() {
            "-n" | "--namespace" => connection.namespace = before.next().cloned(),
            "--context" => connection.context = before.next().cloned(),
            "--kubeconfig" => connection.kubeconfig = before.next().map(Into::into),
            flag if flag.starts_with('-') => {
                let name = flag.trim_start_matches('-');
                let is_it = |it: &&Arg| {
                    it.get_long() == Some(name)
                        || it.get_short().is_some_and(|short| name == short.to_string())
                };
                let found = args.get_arguments().chain(command.get_arguments()).find(is_it);
                if found.is_some_and(|it| it.get_action().takes_values()) {
                    before.next();
                }
            }
            word => match command.find_subcommand(word) {
                Some(found) => command = found,
                None => objects.push(word),
            },
        }
    }
    let values: Vec<String> = if is_namespace {
        Cluster::connect(&connection)
            .ok()
            .and_then(|it| types_or_names(&it, &["namespaces"], word))
            .unwrap_or_default()
    } else if word.starts_with('-') {
        flags(&args).chain(flags(command)).collect()
    } else if command.has_subcommands() {
        let visible = command.get_subcommands().filter(|it| !it.is_hide_set());
        visible.map(|it| it.get_name().to_owned()).collect()
    } else if command.get_positionals().next().is_some() {
        // Ignore errors: if the cluster cannot be reached, there are simply no suggestions.
        Cluster::connect(&connection)
            .ok()
            .and_then(|it| types_or_names(&it, &objects, word))
            .unwrap_or_default()
    } else {
        Vec::new()
    };
    for value in values.iter().filter(|value| value.starts_with(word)) {
        writeln!(out, "{value}")?;
    }
    writeln!(out, ":4")?;
    Ok(())
}

fn flags(command: &Command) -> impl Iterator<Item = String> {
    command.get_arguments().filter_map(|it| Some(format!("--{}", it.get_long()?)))
}

fn types_or_names(cluster: &Cluster, objects: &[&str], word: &str) -> Option<Vec<String>> {
    let (kind, prefix) = match (word.split_once('/'), objects) {
        (Some((kind, _)), _) => (kind, format!("{kind}/")),
        (None, [kind, ..]) if !kind.contains('/') => (*kind, String::new()),
        (None, _) => {
            let resources = cluster.discovery.resources.iter().filter(|it| it.preferred && it.can_list);
            return Some(resources.map(ToString::to_string).collect());
        }
    };
    let resource = cluster.resource(kind)?;
    let namespace = if resource.namespaced { cluster.namespace.as_str() } else { "" };
    let mut names = Vec::new();
    cluster
        .client
        .list(resource, namespace, &mut |meta| names.push(format!("{prefix}{}", meta.name)))
        .ok()?;
    Some(names)
}
