//! Compares the protobuf encoding of the simulated API server with that of apimachinery.

use gc_graph::OwnerReferenceRef;
use gc_tests::encode::{EncodeManagedFields, EncodeMeta, partial_object_metadata};

/// The expected bytes are the output of apimachinery v0.36.3 for the same object.
#[test]
fn objects_are_encoded_as_by_apimachinery() {
    let owners = [
        OwnerReferenceRef {
            api_version: "v1",
            kind: "ConfigMap",
            name: "owner",
            uid: "o",
            controller: Some(true),
            block_owner_deletion: Some(false),
        },
        OwnerReferenceRef {
            api_version: "apps/v1",
            kind: "Deployment",
            name: "d",
            uid: "p",
            controller: None,
            block_owner_deletion: None,
        },
    ];
    let managed_fields = [EncodeManagedFields {
        manager: "kubectl",
        operation: "Update",
        api_version: "v1",
        time_unix_s: 1_700_000_050,
        fields_v1: br#"{"f:data":{}}"#,
        subresource: "",
    }];
    let object = partial_object_metadata(&EncodeMeta {
        name: "child",
        namespace: "ns",
        uid: "c",
        resource_version: "42",
        generation: 3,
        creation_unix_s: 1_700_000_000,
        deletion_unix_s: Some(1_700_000_100),
        deletion_grace_period_s: Some(30),
        labels: &[("app", "x")],
        annotations: &[("note", "y")],
        owner_references: &owners,
        finalizers: &["article.example/hold", "foregroundDeletion"],
        managed_fields: &managed_fields,
        ..EncodeMeta::default()
    });
    let hex: String = object.iter().map(|byte| format!("{byte:02x}")).collect();
    assert_eq!(
        hex,
        "6b3873000a270a0e6d6574612e6b38732e696f2f763112155061727469616c4f626a6563744d6574616461746112eb010ae8010a\
         056368696c6412001a026e7322002a016332023432380342080880e2cfaa0610004a0808e4e2cfaa061000501e5a080a03617070\
         12017862090a046e6f74651201796a1d0a09436f6e6669674d61701a056f776e657222016f2a027631300138006a1b0a0a446570\
         6c6f796d656e741a01642201702a07617070732f7631721461727469636c652e6578616d706c652f686f6c647212666f72656772\
         6f756e6444656c6574696f6e8a013c0a076b75626563746c12065570646174651a027631220808b2e2cfaa06100032084669656c\
         647356313a0f0a0d7b22663a64617461223a7b7d7d42001a002200",
    );
}
