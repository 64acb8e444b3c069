//! The keys, the Secret that has them, and the encrypted frames.

use std::collections::BTreeSet;
use std::io::{self, Read, Write};

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use gc_api::ObjectExt;
use gc_trash::TAG_LENGTH;
use hpke::aead::ChaCha20Poly1305;
use hpke::kdf::HkdfSha256;
use hpke::kem::X25519HkdfSha256 as X25519;
use hpke::{Deserializable, Kem, OpModeR, OpModeS, Serializable};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

const INFO: &[u8] = b"gc-daemon trash 1";
const PUBLIC_ANNOTATION: &str = "gc-daemon/public-key";
const PRIVATE_FIELD: &str = "key";
/// gc-daemon writes frames of a few megabytes.
const FRAME_BYTES_MAX: u64 = 256 << 20;

/// Encrypts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PublicKey(<X25519 as Kem>::PublicKey);

/// Decrypts.
pub struct PrivateKey(<X25519 as Kem>::PrivateKey);

fn decode<T: Deserializable>(text: &str) -> Option<T> {
    T::from_bytes(&STANDARD.decode(text.trim()).ok()?).ok()
}

impl PublicKey {
    /// The key of a Secret. Its metadata is enough.
    pub fn of_secret(secret: &Value) -> Option<PublicKey> {
        decode(secret.annotation(PUBLIC_ANNOTATION)?).map(PublicKey)
    }

    /// Identifies the key in the header of a frame.
    pub fn id(&self) -> String {
        self.tag("")
    }

    /// The tags of these words, without separators. Only those who know this key can compare a name with them.
    pub fn tags(&self, words: &BTreeSet<String>) -> String {
        // Sorted by tag, so that the order says nothing about the words.
        let tags: BTreeSet<String> = words.iter().map(|word| self.tag(word)).collect();
        tags.into_iter().collect()
    }

    fn tag(&self, word: &str) -> String {
        let hash = Sha256::new().chain_update(self.0.to_bytes()).chain_update(word).finalize();
        let mut tag = URL_SAFE_NO_PAD.encode(hash);
        tag.truncate(TAG_LENGTH);
        tag
    }

    /// Compresses and encrypts `plain`. The frame is one line, without its end.
    ///
    /// # Errors
    ///
    /// If the key is not valid.
    pub fn seal(&self, plain: &[u8]) -> io::Result<String> {
        let mut packer = GzEncoder::new(Vec::new(), Compression::fast());
        packer.write_all(plain)?;
        let (key, sealed) = hpke::single_shot_seal::<ChaCha20Poly1305, HkdfSha256, X25519>(
            &OpModeS::Base,
            &self.0,
            INFO,
            &packer.finish()?,
            &[],
        )
        .map_err(|error| io::Error::other(error.to_string()))?;
        Ok(format!("{} {}", STANDARD.encode(key.to_bytes()), STANDARD.encode(sealed)))
    }
}

impl PrivateKey {
    /// A new random key.
    pub fn generate() -> PrivateKey {
        PrivateKey(X25519::gen_keypair().0)
    }

    /// Reads a key as kubectl prints it from the Secret.
    pub fn parse(text: &str) -> Option<PrivateKey> {
        decode(text).map(PrivateKey)
    }

    /// The key of a whole Secret.
    pub fn of_secret(secret: &Value) -> Option<PrivateKey> {
        PrivateKey::parse(secret["data"][PRIVATE_FIELD].as_str()?)
    }

    /// The merge patch that completes this version of a whole Secret: with a new key if it is empty, and with the public
    /// key. `None` if it has other data, which must not be overwritten.
    pub fn complete(secret: &Value) -> Option<Value> {
        let is_empty = secret["data"].as_object().is_none_or(|data| data.is_empty());
        let key = if is_empty { PrivateKey::generate() } else { PrivateKey::of_secret(secret)? };
        let (metadata, public) = (&secret["metadata"], STANDARD.encode(key.public().0.to_bytes()));
        Some(json!({
            "metadata": {
                "uid": metadata["uid"], "resourceVersion": metadata["resourceVersion"],
                "annotations": {PUBLIC_ANNOTATION: public},
            },
            "data": {PRIVATE_FIELD: STANDARD.encode(key.0.to_bytes())},
            // No later apply of the empty manifest can remove the key.
            "immutable": true,
        }))
    }

    /// Its other half.
    pub fn public(&self) -> PublicKey {
        PublicKey(X25519::sk_to_pk(&self.0))
    }

    /// `None` if the frame is damaged, or was sealed for another key.
    pub fn open(&self, frame: &str) -> Option<Vec<u8>> {
        let (key, sealed) = frame.split_once(' ')?;
        let (key, sealed) = (decode(key)?, STANDARD.decode(sealed.trim_end()).ok()?);
        let packed = hpke::single_shot_open::<ChaCha20Poly1305, HkdfSha256, X25519>(
            &OpModeR::Base,
            &self.0,
            &key,
            INFO,
            &sealed,
            &[],
        );
        let mut plain = Vec::new();
        GzDecoder::new(packed.ok()?.as_slice()).take(FRAME_BYTES_MAX).read_to_end(&mut plain).ok()?;
        Some(plain)
    }
}
