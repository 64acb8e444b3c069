//! Conversions from the metadata of k8s-openapi, which kube-rs uses.
//!
//! There is none in the other direction, because it would lose labels, annotations and the time of the deletion.
#![cfg(any(feature = "k8s-openapi-0_27", feature = "k8s-openapi-0_28", feature = "k8s-openapi-0_29"))]

macro_rules! conversions {
    ($module:ident, $k8s_openapi:ident) => {
        mod $module {
            use $k8s_openapi::apimachinery::pkg::apis::meta::v1;

            use crate::meta::ObjectMeta;

            impl From<&v1::ObjectMeta> for ObjectMeta {
                fn from(meta: &v1::ObjectMeta) -> Self {
                    ObjectMeta {
                        name: meta.name.clone().unwrap_or_default(),
                        namespace: meta.namespace.clone().unwrap_or_default(),
                        uid: meta.uid.clone().unwrap_or_default(),
                        resource_version: meta.resource_version.clone().unwrap_or_default(),
                        being_deleted: meta.deletion_timestamp.is_some(),
                        finalizers: meta.finalizers.clone().unwrap_or_default(),
                        owner_references: meta.owner_references.iter().flatten().map(Into::into).collect(),
                        malformed: None,
                    }
                }
            }

            impl From<v1::ObjectMeta> for ObjectMeta {
                fn from(meta: v1::ObjectMeta) -> Self {
                    (&meta).into()
                }
            }

            #[test]
            fn converted_metadata_equals_deserialized_metadata() {
                for json in [include_str!("../tests/metadata.json"), "{}"] {
                    let theirs: v1::ObjectMeta = serde_json::from_str(json).unwrap();
                    let ours: ObjectMeta = serde_json::from_str(json).unwrap();
                    let references: Vec<v1::OwnerReference> =
                        ours.owner_references.iter().map(Into::into).collect();
                    assert_eq!(references, theirs.owner_references.clone().unwrap_or_default());
                    assert_eq!(ObjectMeta::from(theirs), ours);
                }
            }
        }
    };
}

#[cfg(feature = "k8s-openapi-0_27")]
conversions!(v0_27, k8s_openapi_0_27);
#[cfg(feature = "k8s-openapi-0_28")]
conversions!(v0_28, k8s_openapi_0_28);
#[cfg(feature = "k8s-openapi-0_29")]
conversions!(v0_29, k8s_openapi_0_29);
