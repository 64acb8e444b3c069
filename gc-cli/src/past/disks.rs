//! Reads what [`Volumes::judge`] needs, and prints what has become of the disks of deleted claims.

use gc_graph::Uid;
use gc_journal::journal::{DeletedVolume, Disk, Risk, Volumes};
use gc_print::Command;
use gc_restore::storage::disk_loss;
use gc_undo::disk_state::Stakes;
use gc_undo::{History, Record};
use gc_volumes::{Advice, RETAIN_WARNING, Volume};

use crate::cluster::Cluster;
use crate::output::report::Report;
use crate::output::style::Style;
use crate::volumes::name_claims;

pub(crate) struct Disks {
    pub(crate) items: Vec<Disk>,
    /// Includes those that the journal has not named.
    pub(crate) count: usize,
}

impl Disks {
    /// The disks of `members`, and those that the journal has `noted`. With a `whole_namespace`, which is empty for all,
    /// also its volumes that wait to be destroyed.
    pub(crate) fn read(
        cluster: &Cluster,
        history: &History,
        members: &[&Record],
        noted: Volumes,
        whole_namespace: Option<&str>,
        style: &Style,
    ) -> Disks {
        let stakes = Stakes::new(history, members, noted);
        if stakes.is_empty() && whole_namespace.is_none() {
            return Disks { items: Vec::new(), count: 0 };
        }
        // Each line says so if the volumes cannot be listed.
        let objects = cluster.list_volumes(|_| true).for_advice();
        let live: Vec<Volume<'_>> = objects.iter().flatten().map(Volume::new).collect();
        let mut noted = stakes.into_volumes(&live);
        let is_wanted = |namespace: &str| whole_namespace.is_some_and(|it| ["", namespace].contains(&it));
        noted.add_waiting(&live, cluster.now_s(), &is_wanted);
        let listed = objects.is_some().then_some(&live[..]);
        let mut items = noted.judge(listed, cluster.now_s(), &mut |volume| disk_loss(cluster, volume));
        for disk in items.iter_mut().filter(|disk| disk.risk == Risk::CanBeSaved) {
            disk.item.retain_command =
                retain(&disk.item).map(|it| style.renderer.line(&it)).unwrap_or_default();
        }
        Disks { items, count: noted.counts.values().sum() }
    }

    pub(crate) fn can_be_saved(&self) -> bool {
        self.items.iter().any(|disk| disk.risk == Risk::CanBeSaved)
    }

    /// Whether a disk may still have the data of its deleted claim.
    pub(crate) fn may_wait_for_undo(&self) -> bool {
        self.items.iter().any(|disk| disk.state.may_wait_for_undo())
    }

    /// Like [`Disks::can_be_saved`], for the claims and volumes among `members`.
    pub(crate) fn can_be_saved_among(&self, members: &[&Record]) -> bool {
        let savable = self.items.iter().filter(|disk| disk.risk == Risk::CanBeSaved);
        let mut objects = savable.flat_map(|disk| disk.item.claim.iter().chain(&disk.item.volume));
        objects.any(|object| members.iter().any(|member| Uid::new(&member.uid) == object.uid))
    }

    /// Writes one line for each state, or with `-o wide` for each disk.
    pub(crate) fn write(&self, out: &mut Report<'_>) {
        let mut sorted = Vec::from_iter(&self.items);
        sorted.sort_by_key(|disk| (disk.risk, &disk.description, &disk.kept_until));
        if !sorted.is_empty() {
            out.tell("The disks:");
        }
        let is_wide = out.style.is_wide;
        for disks in sorted.chunk_by(|first, next| first.description == next.description && !is_wide) {
            let Some(first) = disks.first() else { continue };
            let which = if disks.iter().all(|it| it.kept_until == first.kept_until) {
                ""
            } else {
                ", the earliest only"
            };
            let expiry =
                first.kept_until.as_ref().map(|until| format!("{which} until {until}, and then destroyed"));
            let line =
                format!("{}: {}{}", names(disks, out.style), first.description, expiry.unwrap_or_default());
            out.hanging("  ", "    ", &line);
        }
        sorted.retain(|disk| disk.is_exposed_despite_retain);
        if !sorted.is_empty() {
            out.hanging(
                "  ",
                "    ",
                &format!("Warning for {}: {RETAIN_WARNING}.", names(&sorted, out.style)),
            );
        }
        if self.items.len() < self.count {
            let more = self.count - self.items.len();
            out.lines("  ", &format!("{more} more are not named; select fewer with -n or --since."));
        }
    }
}

fn names(disks: &[&Disk], style: &Style) -> String {
    let claims = disks.iter().filter_map(|disk| disk.item.claim.as_ref());
    let by_volume = disks.iter().filter(|disk| disk.item.claim.is_none() || style.is_wide);
    let volumes = Vec::from_iter(
        by_volume.filter_map(|disk| Some(format!("persistentvolume/{}", disk.item.volume.as_ref()?.name))),
    );
    let mut parts =
        vec![name_claims(claims.map(|it| [&*it.namespace, &*it.name]), style), style.list(&volumes)];
    parts.retain(|part| !part.is_empty());
    parts.join(", ")
}

/// The command that sets the policy `Retain`. If the volume is unknown, it reads the name from the claim.
fn retain(item: &DeletedVolume) -> Option<Command> {
    if let Some(volume) = &item.volume {
        return Some(Command::patch_volumes(&[&volume.name], &Advice::Retain));
    }
    let claim = item.claim.as_ref()?;
    let get = Command::kubectl("get pvc").select_cluster().word(&claim.name).namespace(&claim.namespace);
    let name = get.word("-o").portable("jsonpath={.spec.volumeName}");
    Some(Command::kubectl("patch pv").select_cluster().output_of(name).volume_patch(&Advice::Retain))
}
