//! Implements the traits of this crate for the types of k8s-openapi, which kube-rs uses.
#![cfg(any(feature = "k8s-openapi-0_27", feature = "k8s-openapi-0_28", feature = "k8s-openapi-0_29"))]

macro_rules! implementations {
    ($module:ident, $k8s_openapi:ident) => {
        mod $module {
            use $k8s_openapi::apimachinery::pkg::apis::meta::v1::{ObjectMeta, OwnerReference};

            use crate::metadata::{Metadata, Object, Reference};

            impl<K: $k8s_openapi::Metadata<Ty = ObjectMeta>> Object<ObjectMeta> for K {
                const API_VERSION: &'static str = <K as $k8s_openapi::Resource>::API_VERSION;
                const KIND: &'static str = <K as $k8s_openapi::Resource>::KIND;

                fn metadata(&self) -> &ObjectMeta {
                    $k8s_openapi::Metadata::metadata(self)
                }
            }

            /// An emptied list is `Some`. `None` is not serialized, so a merge patch would leave the old list in place.
            impl Metadata for ObjectMeta {
                type OwnerReference = OwnerReference;

                fn borrow_reference(it: &OwnerReference) -> Reference<'_> {
                    Reference {
                        api_version: &it.api_version,
                        kind: &it.kind,
                        name: &it.name,
                        uid: &it.uid,
                        controller: it.controller,
                        block_owner_deletion: it.block_owner_deletion,
                    }
                }

                fn create_reference(it: Reference<'_>) -> OwnerReference {
                    OwnerReference {
                        api_version: it.api_version.into(),
                        kind: it.kind.into(),
                        name: it.name.into(),
                        uid: it.uid.into(),
                        controller: it.controller,
                        block_owner_deletion: it.block_owner_deletion,
                    }
                }

                fn namespace(&self) -> &str {
                    self.namespace.as_deref().unwrap_or_default()
                }

                fn name(&self) -> &str {
                    self.name.as_deref().unwrap_or_default()
                }

                fn uid(&self) -> &str {
                    self.uid.as_deref().unwrap_or_default()
                }

                fn resource_version(&self) -> &str {
                    self.resource_version.as_deref().unwrap_or_default()
                }

                fn owner_references(&self) -> &[OwnerReference] {
                    self.owner_references.as_deref().unwrap_or_default()
                }

                fn set_owner_references(&mut self, references: Vec<OwnerReference>) {
                    self.owner_references = Some(references);
                }

                fn finalizers(&self) -> &[String] {
                    self.finalizers.as_deref().unwrap_or_default()
                }

                fn set_finalizers(&mut self, finalizers: Vec<String>) {
                    self.finalizers = Some(finalizers);
                }
            }
        }
    };
}

#[cfg(feature = "k8s-openapi-0_27")]
implementations!(v0_27, k8s_openapi_0_27);
#[cfg(feature = "k8s-openapi-0_28")]
implementations!(v0_28, k8s_openapi_0_28);
#[cfg(feature = "k8s-openapi-0_29")]
implementations!(v0_29, k8s_openapi_0_29);
