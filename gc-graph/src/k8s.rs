//! Conversions to and from the owner references of k8s-openapi, which kube-rs uses. gc-api has their tests.
#![cfg(any(feature = "k8s-openapi-0_27", feature = "k8s-openapi-0_28", feature = "k8s-openapi-0_29"))]

macro_rules! conversions {
    ($module:ident, $k8s_openapi:ident) => {
        mod $module {
            use $k8s_openapi::apimachinery::pkg::apis::meta::v1;

            use crate::change::OwnerReference;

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
