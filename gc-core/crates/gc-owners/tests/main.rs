//! Runs the cases with a plain type, and with `ObjectMeta` of each enabled version of k8s-openapi.
#![allow(clippy::unwrap_used, clippy::panic, reason = "a test fails by panicking")]

mod cases;
mod notation;
mod patches;
mod plain;

macro_rules! tests {
    ($metadata:ty, $parse:expr) => {
        #[test]
        fn p1_references_agree_with_controllerutil() {
            crate::notation::check::<$metadata>(crate::cases::AS_CONTROLLERUTIL, $parse);
        }

        #[test]
        fn p1_references_differ_only_as_documented() {
            crate::notation::check::<$metadata>(crate::cases::STRICTER, $parse);
        }

        #[test]
        fn p1_finalizers_agree_with_controllerutil() {
            crate::cases::check_finalizers::<$metadata>($parse);
        }

        #[test]
        fn p1_patches_replace_lists_of_one_version() {
            crate::patches::check_contents::<$metadata>($parse);
        }

        #[test]
        fn p1_unsafe_patches_are_refused() {
            crate::patches::check_refusals::<$metadata>($parse);
        }
    };
}

tests!(plain::Plain, plain::Plain::parse);

#[cfg(any(feature = "k8s-openapi-0_27", feature = "k8s-openapi-0_28", feature = "k8s-openapi-0_29"))]
macro_rules! k8s_openapi_tests {
    ($module:ident, $k8s_openapi:ident) => {
        mod $module {
            use gc_owners::{Owner, add_finalizer, remove_finalizer, remove_owner_reference, set_owner_reference};
            use serde_json::{from_value, json};
            use $k8s_openapi::api::apps::v1::Deployment;
            use $k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;

            tests!(ObjectMeta, |json| from_value(json).unwrap());

            #[test]
            fn p1_built_in_types_know_their_kind() {
                let metadata = from_value(json!({"namespace": "a", "name": "web", "uid": "1"})).unwrap();
                let deployment = Deployment { metadata, ..Deployment::default() };
                assert_eq!(Owner::of(&deployment), crate::notation::owner("apps/v1:Deployment:web#1@a"));
            }

            #[test]
            fn p1_emptied_lists_are_serialized() {
                let (mut metadata, owner) = (ObjectMeta::default(), crate::notation::owner("web#1@"));
                assert!(!remove_finalizer(&mut metadata, "a"));
                assert_eq!(json!(metadata), json!({}));
                set_owner_reference(&mut metadata, &owner).unwrap();
                remove_owner_reference(&mut metadata, &owner).unwrap();
                assert!(add_finalizer(&mut metadata, "a") && remove_finalizer(&mut metadata, "a"));
                assert_eq!(json!(metadata), json!({"ownerReferences": [], "finalizers": []}));
            }
        }
    };
}

#[cfg(feature = "k8s-openapi-0_27")]
k8s_openapi_tests!(converted_0_27, k8s_openapi_0_27);
#[cfg(feature = "k8s-openapi-0_28")]
k8s_openapi_tests!(converted_0_28, k8s_openapi_0_28);
#[cfg(feature = "k8s-openapi-0_29")]
k8s_openapi_tests!(converted_0_29, k8s_openapi_0_29);
