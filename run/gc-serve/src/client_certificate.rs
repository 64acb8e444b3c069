//! Reads the user from a client certificate that TLS has verified (R13).

use rustls::pki_types::CertificateDer;
use serde_json::{Value, json};
use x509_cert::Certificate;
use x509_cert::der::Decode;
use x509_cert::der::asn1::ObjectIdentifier;
use x509_cert::der::oid::db::rfc4519::{COMMON_NAME, ORGANIZATION_NAME};
use x509_cert::ext::pkix::name::DirectoryString;
use x509_cert::name::Name;

/// As in Kubernetes, the common name is the user, and each organization a group. The result has the fields of a
/// TokenReview's user. `None` if the certificate has no common name.
pub(crate) fn user_of(certificate: &CertificateDer<'_>) -> Option<Value> {
    let certificate = Certificate::from_der(certificate).ok()?;
    let subject = certificate.tbs_certificate().subject();
    // Of several common names, Go takes the last.
    let name = values(subject, COMMON_NAME)?.pop().filter(|name| !name.is_empty())?;
    let mut groups = values(subject, ORGANIZATION_NAME)?;
    groups.push("system:authenticated".into());
    Some(json!({ "username": name, "groups": groups }))
}

fn values(subject: &Name, oid: ObjectIdentifier) -> Option<Vec<String>> {
    let attributes = subject.iter().filter(|attribute| attribute.oid == oid);
    attributes.map(|attribute| DirectoryString::try_from(&attribute.value).ok().map(String::from)).collect()
}
