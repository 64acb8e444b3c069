//! Says for each storage class whether its volumes are kept. This is only for people; each volume is judged alone.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectExt;
use gc_volumes::{Doubt, Evidence, Reclaim, StorageClass, Volume};
use serde_json::Value;

use crate::settings::Settings;

/// What watches have shown of the storage classes and their volumes.
#[derive(Debug, Default)]
pub struct Survey {
    classes: BTreeMap<String, Value>,
    volumes: BTreeMap<String, SeenVolume>,
}

#[derive(Debug)]
struct SeenVolume {
    class: String,
    doubt: Option<Doubt>,
    /// The volume, if only its class can remove the doubt. The watch of classes can be behind.
    for_class: Option<Value>,
    has_lost_mark: bool,
}

/// What the trash does with the volumes of one storage class.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClassReport {
    /// The name of the class.
    pub name: String,
    /// Whether their data outlives their claims.
    pub is_kept: bool,
    /// Whether the administrator may expect something else.
    pub is_warning: bool,
    /// The words that follow the name.
    pub message: String,
    /// The number of volumes that were marked, and have lost their mark for lack of evidence.
    pub no_longer_kept: usize,
}

enum Verdict<'a> {
    Kept,
    Retained,
    /// Kept on the administrator's word, although the location is seen not to be the volume's own.
    KeptDespite(Doubt),
    /// This volume is an example of those that are not kept.
    PartlyKept(&'a str, Doubt),
    NotKept(Doubt),
    NotSelected,
    TurnedOff,
    Unknown,
}

impl Survey {
    /// Records a whole StorageClass.
    pub fn add_class(&mut self, class: Value) {
        self.classes.insert(class.name().into(), class);
    }

    /// Records a volume, if it has a claim with which a provisioner would destroy it.
    pub fn add_volume(&mut self, volume: &Volume<'_>) {
        let is_at_stake = volume.policy == Reclaim::Delete && volume.goes_with_claim();
        if !is_at_stake || gc_volumes::has_manifest(volume.object) {
            self.volumes.remove(volume.name);
            return;
        }
        let doubt = volume.doubt().filter(|_| !volume.has_recorded(Evidence::Class));
        let seen = SeenVolume {
            class: volume.class_name().into(),
            for_class: (doubt == Some(Doubt::NeedsClass)).then(|| volume.object.clone()),
            doubt,
            has_lost_mark: volume.has_recorded(Evidence::None),
        };
        self.volumes.insert(volume.name.into(), seen);
    }

    /// Forgets a class that is gone.
    pub fn remove_class(&mut self, name: &str) {
        self.classes.remove(name);
    }

    /// Forgets a volume that is gone.
    pub fn remove_volume(&mut self, name: &str) {
        self.volumes.remove(name);
    }

    /// Forgets all classes, before they are listed again.
    pub fn clear_classes(&mut self) {
        self.classes.clear();
    }

    /// Forgets all volumes, before they are listed again.
    pub fn clear_volumes(&mut self) {
        self.volumes.clear();
    }

    /// One report for each class that exists or has volumes.
    pub fn reports(&self, settings: &Settings) -> Vec<ClassReport> {
        let of_volumes = self.volumes.values().map(|volume| &volume.class);
        let names: BTreeSet<&String> = self.classes.keys().chain(of_volumes).collect();
        names.into_iter().map(|name| self.report(name, settings)).collect()
    }

    fn report(&self, name: &str, settings: &Settings) -> ClassReport {
        let verdict = self.judge(name, settings);
        ClassReport {
            name: name.into(),
            is_kept: matches!(verdict, Verdict::Kept | Verdict::Retained | Verdict::KeptDespite(_)),
            is_warning: matches!(
                verdict,
                Verdict::KeptDespite(_) | Verdict::PartlyKept(..) | Verdict::NotKept(_)
            ),
            message: verdict.describe(&settings.flag_with(name)),
            no_longer_kept: self.volumes.values().filter(|it| it.class == name && it.has_lost_mark).count(),
        }
    }

    fn judge(&self, name: &str, settings: &Settings) -> Verdict<'_> {
        let class = self.classes.get(name);
        let has_volumes = self.volumes.values().any(|volume| volume.class == name);
        if !has_volumes && class.is_some_and(|class| class["reclaimPolicy"] == "Retain") {
            return Verdict::Retained;
        }
        if settings.period.is_zero() {
            return Verdict::TurnedOff;
        }
        if !settings.selects(name) {
            return Verdict::NotSelected;
        }
        match self.judge_storage(name) {
            verdict if !settings.names(name) => verdict,
            Verdict::NotKept(doubt) if doubt.is_visible() => Verdict::KeptDespite(doubt),
            _ => Verdict::Kept,
        }
    }

    /// The verdict without the settings.
    fn judge_storage(&self, name: &str) -> Verdict<'_> {
        let class = self.classes.get(name).map(StorageClass);
        let mut volumes = self.volumes.iter().filter(|(_, volume)| volume.class == name);
        let has_kept_volume = volumes.clone().any(|(_, volume)| volume.doubt(class).is_none());
        let doubtful_volume = volumes.find_map(|(name, volume)| Some((name, volume.doubt(class)?)));
        let class_doubt = class.and_then(|class| class.doubt());
        match (class_doubt, doubtful_volume) {
            (_, Some((volume, doubt))) if has_kept_volume => Verdict::PartlyKept(volume, doubt),
            // The class has the better reason, and also speaks for the volumes that are yet to come.
            (Some(doubt @ (Doubt::Parameter(_) | Doubt::Pool)), _) | (_, Some((_, doubt))) => {
                Verdict::NotKept(doubt)
            }
            (Some(_), None) if !has_kept_volume => Verdict::Unknown,
            (_, None) => Verdict::Kept,
        }
    }
}

impl SeenVolume {
    fn doubt(&self, class: Option<StorageClass<'_>>) -> Option<Doubt> {
        match (&self.for_class, class) {
            (Some(object), Some(class)) if class.vouches_for(&Volume::new(object)) => None,
            _ => self.doubt.clone(),
        }
    }
}

impl Verdict<'_> {
    fn describe(&self, flag: &str) -> String {
        match self {
            Verdict::Kept => "kept".into(),
            Verdict::Retained => "kept by Kubernetes: its reclaim policy is Retain".into(),
            Verdict::KeptDespite(doubt) => format!(
                "kept only because --keep-volumes-classes names it: {doubt}; a new claim can then wait, get old files or \
                 lose its own"
            ),
            Verdict::PartlyKept(volume, doubt) => {
                format!("only partly kept, and not persistentvolume/{volume}: {doubt}")
            }
            Verdict::NotKept(doubt) if doubt.is_visible() => format!("not kept: {doubt}"),
            Verdict::NotKept(doubt) => format!("not kept: {doubt}; if you know that none can, set {flag}"),
            Verdict::NotSelected => "not kept: --keep-volumes-classes does not select it".into(),
            Verdict::TurnedOff => "not kept: --keep-volumes-for is 0".into(),
            Verdict::Unknown => {
                "not known to be kept: it has no bound volume that shows where the data is".into()
            }
        }
    }
}
