//! Reads the fields of a certificate that rustls does not expose.

use rustls::CertificateError;
use rustls::pki_types::{CertificateDer, UnixTime};
use x509_cert::Certificate;
use x509_cert::der::Decode;
use x509_cert::der::asn1::{ObjectIdentifier, Uint};
use x509_cert::der::oid::db::fips204::{ID_ML_DSA_44, ID_ML_DSA_65, ID_ML_DSA_87};
use x509_cert::der::oid::db::rfc5280::{ANY_EXTENDED_KEY_USAGE, ID_KP_SERVER_AUTH};
use x509_cert::der::oid::db::rfc5912::{ID_EC_PUBLIC_KEY, RSA_ENCRYPTION, SECP_224_R_1, SECP_521_R_1};
use x509_cert::ext::pkix::ExtendedKeyUsage;

/// The smallest RSA key that ring supports.
const RSA_BITS_MIN: usize = 2_048;

pub(super) fn parse(certificate: &CertificateDer<'_>) -> Option<Certificate> {
    Certificate::from_der(certificate).ok()
}

pub(super) fn check_dates(certificate: &Certificate, time: UnixTime) -> Result<(), CertificateError> {
    let validity = certificate.tbs_certificate().validity();
    let [not_before, not_after] =
        [validity.not_before, validity.not_after].map(|it| UnixTime::since_unix_epoch(it.to_unix_duration()));
    if time < not_before {
        return Err(CertificateError::NotValidYetContext { time, not_before });
    }
    if not_after < time {
        return Err(CertificateError::ExpiredContext { time, not_after });
    }
    Ok(())
}

/// Fails if the certificate is limited to other purposes than authenticating a server.
pub(super) fn check_server_usage(certificate: &Certificate) -> Result<(), CertificateError> {
    let allows_server = |it: &ObjectIdentifier| [ID_KP_SERVER_AUTH, ANY_EXTENDED_KEY_USAGE].contains(it);
    match certificate.tbs_certificate().get_extension::<ExtendedKeyUsage>() {
        Ok(None) => Ok(()),
        Ok(Some((_, usage))) if usage.0.iter().any(allows_server) => Ok(()),
        Ok(Some(_)) | Err(_) => Err(CertificateError::InvalidPurpose),
    }
}

/// Whether `certificate` names `issuer` as its issuer. The signature is not checked.
pub(super) fn is_issuer(issuer: &CertificateDer<'_>, certificate: &CertificateDer<'_>) -> bool {
    let (Some(issuer), Some(certificate)) = (parse(issuer), parse(certificate)) else { return false };
    issuer.tbs_certificate().subject() == certificate.tbs_certificate().issuer()
}

/// Names the certificate's type of key if Go supports it and ring does not.
pub(super) fn unsupported_key(certificate: &CertificateDer<'_>) -> Option<String> {
    let certificate = parse(certificate)?;
    let key = certificate.tbs_certificate().subject_public_key_info();
    match key.algorithm.oid {
        RSA_ENCRYPTION => {
            // The key consists of the modulus and the exponent.
            let numbers = Vec::<Uint>::from_der(key.subject_public_key.as_bytes()?).ok()?;
            let bits = 8 * numbers.first()?.as_bytes().len();
            (bits < RSA_BITS_MIN).then(|| format!("RSA-{bits}"))
        }
        ID_EC_PUBLIC_KEY => match key.algorithm.parameters.as_ref()?.decode_as().ok()? {
            SECP_224_R_1 => Some("ECDSA P-224".to_owned()),
            SECP_521_R_1 => Some("ECDSA P-521".to_owned()),
            _ => None,
        },
        ID_ML_DSA_44 | ID_ML_DSA_65 | ID_ML_DSA_87 => Some("ML-DSA".to_owned()),
        _ => None,
    }
}
