//! Conversions for the metadata and the owner references of k8s-openapi, which kube-rs uses. gc-api has the tests of
//! the owner references.
#![cfg(any(feature = "k8s-openapi-0_27", feature = "k8s-openapi-0_28", feature = "k8s-openapi-0_29"))]

macro_rules! conversions {
    ($module:ident, $k8s_openapi:ident) => {
        mod $module {
            use $k8s_openapi::apimachinery::pkg::apis::meta::v1;

            use crate::change::{Observation, OwnerReference, OwnerReferenceRef, SourceId};
            use crate::extensible::Extensible;
            use crate::metadata::Metadata;
            use crate::policy::{FOREGROUND_FINALIZER, ORPHAN_FINALIZER};

            impl Metadata for v1::ObjectMeta {
                fn with_observation(
                    &self,
                    source: SourceId,
                    api_version: &str,
                    kind: &str,
                    apply: impl FnOnce(&Observation<'_>),
                ) {
                    let references: Vec<_> = self.owner_references.iter().flatten().map(borrow).collect();
                    let finalizers = self.finalizers.as_deref().unwrap_or_default();
                    apply(&Observation {
                        source,
                        api_version,
                        kind,
                        namespace: self.namespace.as_deref().unwrap_or_default(),
                        name: self.name.as_deref().unwrap_or_default(),
                        uid: self.uid.as_deref().unwrap_or_default(),
                        resource_version: self.resource_version.as_deref().unwrap_or_default(),
                        being_deleted: self.deletion_timestamp.is_some(),
                        has_foreground_finalizer: finalizers.iter().any(|name| name == FOREGROUND_FINALIZER),
                        has_orphan_finalizer: finalizers.iter().any(|name| name == ORPHAN_FINALIZER),
                        owner_references: &references,
                        is_malformed: false,
                        _extensible: Extensible,
                    });
                }
            }

            fn borrow(reference: &v1::OwnerReference) -> OwnerReferenceRef<'_> {
                OwnerReferenceRef {
                    api_version: &reference.api_version,
                    kind: &reference.kind,
                    name: &reference.name,
                    uid: &reference.uid,
                    controller: reference.controller,
                    block_owner_deletion: reference.block_owner_deletion,
                }
            }

            impl From<v1::OwnerReference> for OwnerReference {
                fn from(it: v1::OwnerReference) -> Self {
                    let v1::OwnerReference { api_version, kind, name, uid, controller, block_owner_deletion } = it;
                    Self { api_version, kind, name, uid, controller, block_owner_deletion }
                }
            }

            impl From<&v1::OwnerReference> for OwnerReference {
                fn from(it: &v1::OwnerReference) -> Self {
                    it.clone().into()
                }
            }

            impl From<OwnerReference> for v1::OwnerReference {
                fn from(it: OwnerReference) -> Self {
                    let OwnerReference { api_version, kind, name, uid, controller, block_owner_deletion } = it;
                    Self { api_version, kind, name, uid, controller, block_owner_deletion }
                }
            }

            impl From<&OwnerReference> for v1::OwnerReference {
                fn from(it: &OwnerReference) -> Self {
                    it.clone().into()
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
