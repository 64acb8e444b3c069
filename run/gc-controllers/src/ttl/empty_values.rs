//! Finds the keys of `--ttl-config` that must not be empty (T7). An unset variable of a template leaves such a key, and
//! the profile would then be read as if the key were missing.

use std::fmt;

use serde::Deserialize;
use serde::de::{Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_saphyr::Spanned;

/// The keys of a profile whose default can delete more, or sooner, than the intended value.
const NEVER_EMPTY: [&str; 8] = [
    "defaults.namespace",
    "finished",
    "min",
    "min.failure",
    "min.success",
    "propagation",
    "protectAnnotation",
    "ttl",
];

/// A key that is empty, but must not be.
pub(super) struct EmptyKey {
    pub key: &'static str,
    pub line: u64,
}

/// The structure of a YAML document, with the place of each value.
pub(super) enum Yaml {
    Null,
    Scalar,
    List(Vec<Yaml>),
    Mapping(Vec<(String, Spanned<Yaml>)>),
}

impl Yaml {
    /// The first key of a file's profiles that must not be empty, and is.
    pub(super) fn find_empty_key(&self) -> Option<EmptyKey> {
        self.find_below("")
    }

    fn find_below(&self, parent: &str) -> Option<EmptyKey> {
        match self {
            Yaml::Null | Yaml::Scalar => None,
            Yaml::List(items) => items.iter().find_map(|item| item.find_below(parent)),
            Yaml::Mapping(entries) => entries.iter().find_map(|(key, value)| {
                let path = format!("{parent}.{key}");
                let in_profile = path.strip_prefix(".profiles.");
                match NEVER_EMPTY.into_iter().find(|key| Some(*key) == in_profile) {
                    Some(key) if value.value.is_empty() => {
                        Some(EmptyKey { key, line: value.referenced.line() })
                    }
                    _ => value.value.find_below(&path),
                }
            }),
        }
    }

    /// A section is empty too if none of its keys has a value. `{}` is written on purpose.
    fn is_empty(&self) -> bool {
        match self {
            Yaml::Null => true,
            Yaml::Scalar | Yaml::List(_) => false,
            Yaml::Mapping(entries) => {
                !entries.is_empty() && entries.iter().all(|(_, it)| it.value.is_empty())
            }
        }
    }
}

impl<'de> Deserialize<'de> for Yaml {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Yaml, D::Error> {
        deserializer.deserialize_any(YamlVisitor)
    }
}

struct YamlVisitor;

impl<'de> Visitor<'de> for YamlVisitor {
    type Value = Yaml;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a YAML value")
    }

    fn visit_unit<E: Error>(self) -> Result<Yaml, E> {
        Ok(Yaml::Null)
    }

    fn visit_bool<E: Error>(self, _: bool) -> Result<Yaml, E> {
        Ok(Yaml::Scalar)
    }

    fn visit_i64<E: Error>(self, _: i64) -> Result<Yaml, E> {
        Ok(Yaml::Scalar)
    }

    fn visit_u64<E: Error>(self, _: u64) -> Result<Yaml, E> {
        Ok(Yaml::Scalar)
    }

    fn visit_f64<E: Error>(self, _: f64) -> Result<Yaml, E> {
        Ok(Yaml::Scalar)
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Yaml, E> {
        Ok(if text.is_empty() { Yaml::Null } else { Yaml::Scalar })
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Yaml, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = list.next_element()? {
            items.push(item);
        }
        Ok(Yaml::List(items))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut mapping: A) -> Result<Yaml, A::Error> {
        let mut entries = Vec::new();
        while let Some(entry) = mapping.next_entry()? {
            entries.push(entry);
        }
        Ok(Yaml::Mapping(entries))
    }
}
