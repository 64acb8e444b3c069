//! The parameters of a list or a watch.

use crate::escape_into;

/// What a list or a watch selects. The default is all objects as they are now.
#[derive(Clone, Copy, Debug, Default)]
pub struct ListQuery<'a> {
    /// Empty for all namespaces.
    pub namespace: &'a str,
    /// Empty for all names.
    pub name: &'a str,
    /// A label selector. Empty for all objects.
    pub labels: &'a str,
    /// A field selector. Empty for all objects.
    pub fields: &'a str,
    /// Lists the objects as they were at this resourceVersion.
    pub version: Option<u64>,
    /// Whether the server may leave out everything but the metadata.
    pub is_metadata_enough: bool,
    /// Whether the server may answer from its cache, however old that is. It then reads nothing from etcd.
    pub may_be_stale: bool,
}

/// All objects of a namespace, or of the cluster if the name is empty.
impl<'a, Name: AsRef<str> + ?Sized> From<&'a Name> for ListQuery<'a> {
    fn from(namespace: &'a Name) -> ListQuery<'a> {
        ListQuery { namespace: namespace.as_ref(), ..ListQuery::default() }
    }
}

impl ListQuery<'_> {
    /// The value for [`ListQuery::fields`] that leaves out the objects with these names.
    pub fn fields_without(names: &[&str]) -> String {
        Vec::from_iter(names.iter().map(|name| format!("metadata.name!={}", escape_field(name)))).join(",")
    }

    /// The parameters that select the version, with a leading `&`, or nothing.
    pub fn version_parameters(&self) -> String {
        match self.version {
            Some(version) => format!("&resourceVersion={version}&resourceVersionMatch=Exact"),
            None if self.may_be_stale => "&resourceVersion=0".into(),
            None => String::new(),
        }
    }

    /// The parameters that select the name, the labels and the fields, each with a leading `&`.
    pub fn selector_parameters(&self) -> String {
        let mut fields = self.fields.to_owned();
        if !self.name.is_empty() {
            let separator = if fields.is_empty() { "" } else { "," };
            fields.extend([separator, "metadata.name=", &escape_field(self.name)]);
        }
        let mut parameters = String::new();
        for (key, selector) in [("&labelSelector=", self.labels), ("&fieldSelector=", &fields)] {
            if !selector.is_empty() {
                parameters.push_str(key);
                escape_into(&mut parameters, selector);
            }
        }
        parameters
    }
}

fn escape_field(value: &str) -> String {
    value.replace('\\', r"\\").replace(',', r"\,").replace('=', r"\=")
}
