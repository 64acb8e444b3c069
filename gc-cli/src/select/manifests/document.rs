//! Builds the value of a document from JSON or YAML, with only the wanted fields, and counts its memory.
//!
//! The YAML parser's budget counts neither memory nor JSON. A small mapping takes 80 times the size of its text.

use std::cell::Cell;
use std::fmt;

use serde::de::{
    self, Deserialize, DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor,
};
use serde_json::{Map, Value};

/// The approximate memory for a key or a value, without its text.
const NODE_BYTES: usize = 48;
/// A mapping allocates this much with its first key.
const MAPPING_BYTES: usize = 640;

/// The fields of an object that are kept.
#[derive(Clone, Copy)]
pub(super) enum Fields {
    All,
    /// What selects an object: its type, its metadata without `managedFields`, and the kind that a definition defines.
    Identity,
}

thread_local! {
    // The parsers' functions for several documents take a type and no seed, so the state cannot be a parameter.
    static FIELDS: Cell<Fields> = const { Cell::new(Fields::All) };
    /// `None` after it was exceeded.
    static MEMORY_BYTES: Cell<Option<usize>> = const { Cell::new(None) };
}

/// Runs `parse`, in which each [`Document`] keeps `fields`, and takes their memory from `memory_bytes`. Returns `None`
/// if they need more.
pub(super) fn within<T>(fields: Fields, memory_bytes: &mut usize, parse: impl FnOnce() -> T) -> Option<T> {
    FIELDS.set(fields);
    MEMORY_BYTES.set(Some(*memory_bytes));
    let parsed = parse();
    *memory_bytes = MEMORY_BYTES.take()?;
    Some(parsed)
}

/// A document. It can be deserialized only in [`within`].
pub(super) struct Document(pub(super) Value);

impl<'de> Deserialize<'de> for Document {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Document, D::Error> {
        let part = match FIELDS.get() {
            Fields::All => Part::Whole,
            Fields::Identity => Part::Object,
        };
        part.deserialize(deserializer).map(Document)
    }
}

/// Where a value is. All parts but `Whole` leave fields out.
#[derive(Clone, Copy)]
enum Part {
    Whole,
    /// An object, a list, or the `items` of a list.
    Object,
    Metadata,
    Spec,
}

impl Part {
    /// `None` if the field is left out.
    fn field(self, key: &str) -> Option<Part> {
        match (self, key) {
            (Part::Object, "items") => Some(Part::Object),
            (Part::Object, "metadata") => Some(Part::Metadata),
            (Part::Object, "spec") => Some(Part::Spec),
            (Part::Metadata, "managedFields") => None,
            (Part::Object, "apiVersion" | "kind")
            | (Part::Spec, "group" | "names" | "scope")
            | (Part::Whole | Part::Metadata, _) => Some(Part::Whole),
            (Part::Object | Part::Spec, _) => None,
        }
    }
}

fn charge<E: de::Error>(bytes: usize) -> Result<(), E> {
    let left = MEMORY_BYTES.get().and_then(|left| left.checked_sub(bytes));
    MEMORY_BYTES.set(left);
    left.map(drop).ok_or_else(|| E::custom("the objects need too much memory"))
}

impl<'de> DeserializeSeed<'de> for Part {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        charge(NODE_BYTES)?;
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Part {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any valid JSON value")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_none<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_i64<E>(self, value: i64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_u64<E>(self, value: u64) -> Result<Value, E> {
        Ok(value.into())
    }

    // kubectl reads an integer of more than 64 bits as a float.
    fn visit_i128<E>(self, value: i128) -> Result<Value, E> {
        Ok((value as f64).into())
    }

    fn visit_u128<E>(self, value: u128) -> Result<Value, E> {
        Ok((value as f64).into())
    }

    fn visit_f64<E>(self, value: f64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_str<E: de::Error>(self, value: &str) -> Result<Value, E> {
        charge(value.len())?;
        Ok(value.into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<Value, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = access.next_element_seed(self)? {
            items.push(item);
        }
        items.shrink_to_fit();
        Ok(Value::Array(items))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<Value, A::Error> {
        let mut fields = Map::new();
        while let Some(key) = access.next_key::<String>()? {
            let Some(part) = self.field(&key) else {
                access.next_value::<IgnoredAny>()?;
                continue;
            };
            if fields.is_empty() {
                charge(MAPPING_BYTES)?;
            }
            charge(NODE_BYTES + key.len())?;
            fields.insert(key, access.next_value_seed(part)?);
        }
        Ok(Value::Object(fields))
    }
}
