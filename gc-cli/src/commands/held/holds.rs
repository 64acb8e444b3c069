//! Finds the held deletions. The Lease names up to 32 and can be read while gc-daemon is stopped. gc-daemon itself
//! names up to 1,000 with their resources, and is the only source for a dry run, which has no Lease.

use std::collections::BTreeMap;

use gc_core::cascades::{CascadeCause, DataAtStake, HeldCascade, HeldWithData, HoldOrder};
use gc_graph::{Coordinate, group_of};

use super::Selection;
use super::lease::Lease;
use super::search::{Found, explain_refusal, search};
use crate::cluster::connection::Connection;
use crate::cluster::daemon::Daemon;
use crate::cluster::holds::NamedHolds;
use crate::cluster::{Cluster, ClusterView};
use crate::output::failure::Failure;

pub(super) struct Holds {
    /// Sorted by [`HoldOrder`].
    pub(super) held: Vec<HeldCascade>,
    /// What a dry run would have held, each with the time.
    pub(super) would_have_held: Vec<(String, HeldCascade)>,
    pub(super) is_dry_run: bool,
    /// How many more deletions gc-daemon holds than it has named.
    unnamed: usize,
    pub(super) lease: Option<Lease>,
    daemon: Option<Daemon>,
    /// The data at stake, by key.
    data: BTreeMap<String, Vec<DataAtStake>>,
    /// A Lease of another installation that holds deletions too.
    other_lease: Option<Lease>,
    /// The flags with which the user has selected the installation, for commands that are printed.
    pub(super) flags: Vec<(&'static str, String)>,
}

impl Holds {
    /// `url` is the value of `--daemon`.
    pub(super) fn find(
        cluster: &ClusterView,
        connection: &Connection,
        url: Option<&str>,
    ) -> Result<Holds, Failure> {
        let found = search(cluster, connection);
        let lease = found.as_ref().ok().and_then(|found| found.trusted.first().cloned());
        let daemon = cluster.gaps.tolerate(|| match (&lease, url) {
            // The Lease is enough, so kubectl need not say why it cannot forward a port.
            (Some(_), None) => {
                Daemon::reach_quietly(cluster, connection).ok_or(Failure::new("gc-daemon cannot be reached"))
            }
            _ => Daemon::reach(cluster, connection, url),
        });
        let (given_namespace, given_name) = connection.daemon_place();
        let others: Vec<Lease> = found
            .iter()
            .flat_map(Found::with_holds)
            .filter(|other| other.has_leader(cluster))
            .cloned()
            .collect();
        let mut holds = match daemon.and_then(|daemon| Ok((daemon.holds()?, daemon))) {
            // A dry run has no use for the Lease, so the user needs no permission to read it.
            Ok((status, daemon)) if status.is_dry_run => Holds::new(lease, Some(daemon), status),
            Ok((status, daemon)) => match daemon.lease() {
                // The pod belongs to another installation than the Lease that the user has named.
                Some((_, name)) if url.is_none() && !["", &name].contains(&given_name) => {
                    let missing =
                        || Failure::new(format!("--daemon-lease: the Lease {given_name} was not found"));
                    Holds::new(Some(lease.ok_or_else(missing)?), None, NamedHolds::default())
                }
                Some((namespace, name)) => {
                    Holds::new(Lease::read(cluster, &namespace, &name)?, Some(daemon), status)
                }
                None => Holds::new(lease, Some(daemon), status),
            },
            Err(failure) if url.is_some() => Err(failure),
            Err(_) if lease.is_some() => Holds::new(lease, None, NamedHolds::default()),
            Err(failure) => Err(match found.map_err(explain_refusal)?.untrusted.first() {
                Some(other) => {
                    Failure::new(format!("gc-daemon was not found, but {} may be its own", other.name()))
                        .hint(format!("if you trust it, add {}", other.flags()))
                }
                None => failure,
            }),
        }?;
        let is_other = |other: &Lease| holds.lease.as_ref().is_none_or(|lease| lease.target != other.target);
        holds.other_lease = others.into_iter().find(is_other);
        let given = [("daemon-namespace", given_namespace), ("daemon-lease", given_name)]
            .into_iter()
            .filter(|(_, value)| !value.is_empty());
        holds.flags = given.map(|(flag, value)| (flag, value.to_owned())).collect();
        Ok(holds)
    }

    fn new(lease: Option<Lease>, daemon: Option<Daemon>, status: NamedHolds) -> Result<Holds, Failure> {
        let NamedHolds { is_dry_run: dry_run, count, items } = status;
        let mut data = BTreeMap::new();
        let named = items.into_iter().map(|(since, hold)| {
            data.insert(hold.cascade.key.clone(), hold.data);
            (since, hold.cascade)
        });
        let (mut held, would_have_held): (Vec<HeldCascade>, Vec<_>) = if dry_run {
            (Vec::new(), named.collect())
        } else {
            (named.map(|(_, it)| it).collect(), Vec::new())
        };
        let in_lease = lease.as_ref().map(Lease::saved_with_data).transpose()?.unwrap_or_default();
        for HeldWithData { cascade: saved, data: at_stake, .. } in in_lease {
            data.entry(saved.key.clone()).or_insert(at_stake);
            match held.iter_mut().find(|it| it.key == saved.key) {
                Some(named) => named.is_inherited = saved.is_inherited,
                None => held.push(saved),
            }
        }
        let order: HoldOrder<'_> = held.iter().collect();
        let mut sorted: Vec<&HeldCascade> = held.iter().collect();
        sorted.sort_by_cached_key(|hold| {
            order.rank(hold, data.get(&hold.key).is_some_and(|data| !data.is_empty()))
        });
        let held: Vec<HeldCascade> = sorted.into_iter().cloned().collect();
        let unnamed = if dry_run { 0 } else { count.saturating_sub(held.len()) };
        Ok(Holds {
            held,
            would_have_held,
            is_dry_run: dry_run,
            unnamed,
            lease,
            daemon,
            data,
            other_lease: None,
            flags: Vec::new(),
        })
    }

    pub(super) fn read_again(&mut self, cluster: &ClusterView) -> Result<(), Failure> {
        let lease = self.lease.as_ref().map(|it| it.read_again(cluster)).transpose()?;
        let status = self.daemon.as_ref().map(Daemon::holds).transpose()?.unwrap_or_default();
        let new = Holds::new(lease, self.daemon.take(), status)?;
        *self = Holds { other_lease: self.other_lease.take(), flags: std::mem::take(&mut self.flags), ..new };
        Ok(())
    }

    /// Says so if more deletions can be held than `held` has.
    pub(super) fn gap(&self) -> Option<String> {
        if let Some(other) = &self.other_lease {
            return Some(format!(
                "{} names held deletions too; to select it, add {}",
                other.name(),
                other.flags()
            ));
        }
        if 0 < self.unnamed {
            return Some(format!(
                "{} more deletions are held; they are listed after others are kept or confirmed",
                self.unnamed
            ));
        }
        (self.daemon.is_none() && HeldCascade::SAVED_MAX <= self.held.len()).then(|| {
            format!(
                "more deletions may be held, because the Lease names at most {}; add --daemon with the address of \
                 gc-daemon, or run the command again when others are kept or confirmed",
                HeldCascade::SAVED_MAX
            )
        })
    }

    /// Says which held deletions `--all` leaves out, although they can have objects in its scope.
    pub(super) fn left_out(&self, cluster: &Cluster) -> Vec<String> {
        let spanning = self.held.iter().filter(|it| is_relevant(cluster, it) && !is_in_scope(cluster, it));
        let describe = |it: &HeldCascade| {
            let (subject, key) = (super::text::subject(it), &it.key);
            format!(
                "{subject} are held too, and -n leaves them out because they can span namespaces; their key is {key}"
            )
        };
        spanning.map(describe).chain(self.gap()).collect()
    }

    /// The data that gc-daemon has found in `hold`.
    pub(super) fn data(&self, hold: &HeldCascade) -> &[DataAtStake] {
        self.data.get(&hold.key).map_or(&[], Vec::as_slice)
    }

    /// See [`Daemon::flag`].
    pub(super) fn daemon_flag(&self, name: &str) -> Option<String> {
        self.daemon.as_ref()?.flag(name)
    }

    pub(super) fn has_no_limit(&self) -> bool {
        self.daemon_flag("cascade-limit").is_some_and(|limit| limit.is_empty())
    }

    pub(super) fn has_other_lease(&self) -> bool {
        self.other_lease.is_some()
    }

    pub(super) fn get(&self, key: &str) -> Option<&HeldCascade> {
        self.held.iter().find(|it| it.key == key)
    }

    /// The held deletions that the command line means. It can also name those in `unlisted`.
    pub(super) fn select(
        &self,
        cluster: &ClusterView,
        program: &str,
        selection: &Selection,
        unlisted: &[HeldCascade],
    ) -> Result<Vec<HeldCascade>, Failure> {
        let none = |what: String| match self.is_dry_run {
            true => Failure::refused(
                "gc-daemon runs with --dry-run and holds nothing, so there is nothing to keep or to \
                 confirm",
            )
            .hint(format!(
                "the cluster's garbage collector deletes the objects, and {program} deleted lists \
                 them"
            )),
            false => Failure::new(what).hint(format!("{program} held lists the held deletions")),
        };
        let mut selected: Vec<HeldCascade> = Vec::new();
        if selection.all {
            selected.extend(self.held.iter().filter(|it| is_in_scope(cluster, it)).cloned());
        }
        for word in &selection.words {
            match self
                .held
                .iter()
                .chain(unlisted)
                .filter(|it| is_named(cluster, it, word))
                .collect::<Vec<_>>()[..]
            {
                [] => {
                    return Err(match self.gap() {
                        Some(gap) => {
                            Failure::new(format!("{word:?} is not among the listed deletions: {gap}"))
                        }
                        None => none(format!("no deletion is held for {word:?}")),
                    });
                }
                [hold] if selected.contains(hold) => {}
                [hold] => selected.push(hold.clone()),
                ref several => {
                    let keys: Vec<&str> = several.iter().map(|it| it.key.as_str()).collect();
                    return Err(Failure::new(format!("several deletions are held for {word:?}"))
                        .hint(format!("name them by their keys: {}", keys.join(" "))));
                }
            }
        }
        match self.left_out(cluster).join("; ") {
            _ if !selected.is_empty() => Ok(selected),
            left_out if left_out.is_empty() => Err(none("no deletion is held".into())),
            left_out => Err(Failure::new(format!("nothing is selected: {left_out}"))),
        }
    }
}

/// Whether `hold` belongs to the namespace of `-n`, if there is one.
pub(super) fn is_in_scope(cluster: &Cluster, hold: &HeldCascade) -> bool {
    ["", hold.namespace.as_str()].contains(&cluster.searched_namespace())
}

/// Whether `hold` can have objects in the namespace of `-n`, if there is one.
pub(super) fn is_relevant(cluster: &Cluster, hold: &HeldCascade) -> bool {
    hold.concerns(cluster.searched_namespace())
}

/// Whether `word` is the key of `hold`, or `TYPE/NAME` of its owner in the current namespace.
pub(super) fn is_named(cluster: &Cluster, hold: &HeldCascade, word: &str) -> bool {
    let is_owner = |owner: &Coordinate| {
        let (kind, name) = word.split_once('/').unwrap_or_default();
        let is_kind =
            |it: &gc_client::ApiResource| it.kind == owner.kind && it.group == group_of(&owner.api_version);
        (word == hold.title() || (name == owner.name && cluster.resource(kind).is_some_and(is_kind)))
            && (cluster.is_all_namespaces
                || ["", cluster.namespace.as_str()].contains(&hold.namespace.as_str()))
    };
    word == hold.key || matches!(&hold.cause, CascadeCause::Owner(owner) if is_owner(owner))
}
