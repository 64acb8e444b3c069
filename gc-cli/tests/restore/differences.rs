//! What a restore says if the cluster is not as the file describes it.

use expect_test::expect;

use super::check;

#[test]
fn references_in_templates_get_new_uids_and_other_uids_are_named() {
    check(&expect![[r#"
        define Widget widgets.example.com
        saved {apiVersion: example.com/v1, kind: Widget, metadata: {name: a, uid: 11111111-1111-4111-8111-111111111111}}
        saved {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {volumeClaimTemplates: [{metadata: {name: data, ownerReferences: [{apiVersion: example.com/v1, kind: Widget, name: a, uid: 11111111-1111-4111-8111-111111111111}, {apiVersion: v1, kind: Secret, name: gone, uid: gone}]}}]}}
        saved {apiVersion: example.com/v1, kind: Widget, metadata: {name: b, ownerReferences: [{apiVersion: example.com/v1, kind: Widget, name: a, uid: 11111111-1111-4111-8111-111111111111}], labels: {parent: 11111111-1111-4111-8111-111111111111}}, spec: {args: [--id=11111111-1111-4111-8111-111111111111], volume: pvc-11111111-1111-4111-8111-111111111111, remote: {metadata: {ownerReferences: [{apiVersion: v1, kind: Secret, name: far, uid: far}]}}}}
        $ restore -f DIR --yes
        > Create 3 objects
        >   StatefulSet   -n shop   db
        >   Widget        -n shop   a, b
        >   Widget: saved without field managers; if you use Helm 4 or server-side apply, apply once without changes, or the next apply cannot remove or rename anything
        >   Warning: widget.example.com/b: has the old UID of widget.example.com/a in metadata.labels.parent, spec.args[0]
        >   Warning: statefulset.apps/db: without the owner reference to secret/gone, which is neither saved nor in the cluster (spec.volumeClaimTemplates[0].metadata.ownerReferences)
        >
        > Created 3 objects.
        >
        > Warning: widget.example.com/b: has the old UID of widget.example.com/a in metadata.labels.parent, spec.args[0]
        > Warning: statefulset.apps/db: without the owner reference to secret/gone, which is neither saved nor in the cluster (spec.volumeClaimTemplates[0].metadata.ownerReferences)
        > exit status 2
        get widgets.example.com a /metadata/uid
        > "7476cf8a-4baa-4dc0-87b3-41d690d7a28a"
        get statefulsets.apps db /spec/volumeClaimTemplates/0/metadata/ownerReferences
        > [{"apiVersion":"example.com/v1","kind":"Widget","name":"a","uid":"7476cf8a-4baa-4dc0-87b3-41d690d7a28a"}]
        get widgets.example.com b /spec/remote/metadata/ownerReferences/0/uid
        > "far"
    "#]]);
}

#[test]
fn template_of_a_survivor_is_named() {
    check(&expect![[r#"
        saved {apiVersion: v1, kind: ConfigMap, metadata: {name: a, uid: old}}
        post /apis/apps/v1/namespaces/shop/statefulsets {metadata: {name: db}, spec: {volumeClaimTemplates: [{metadata: {ownerReferences: [{apiVersion: v1, kind: ConfigMap, name: a, uid: old}]}}]}}
        saved {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {volumeClaimTemplates: [{metadata: {ownerReferences: [{apiVersion: v1, kind: ConfigMap, name: a, uid: old}]}}]}}
        $ restore -f DIR --yes
        > Create 1 object
        >   ConfigMap   -n shop   a
        >   ConfigMap: saved without field managers; if you use Helm 4 or server-side apply, apply once without changes, or the next apply cannot remove or rename anything
        >
        > Already in the cluster: 1 object
        >   Warning: statefulset.apps/db: has the old UID of configmap/a in spec.volumeClaimTemplates[0].metadata.ownerReferences[0].uid; its new claims can be collected at once, so delete it with `kubectl delete --cascade=orphan`, and run this command again
        >
        > Created 1 object.
        >
        > Warning: statefulset.apps/db: has the old UID of configmap/a in spec.volumeClaimTemplates[0].metadata.ownerReferences[0].uid; its new claims can be collected at once, so delete it with `kubectl delete --cascade=orphan`, and run this command again
        > exit status 2
    "#]]);
}

#[test]
fn template_that_names_its_own_object_does_not_wait_for_ever() {
    check(&expect![[r#"
        saved {apiVersion: apps/v1, kind: Deployment, metadata: {name: web, uid: old}, spec: {template: {metadata: {ownerReferences: [{apiVersion: apps/v1, kind: Deployment, name: web, uid: old}]}}}}
        $ restore -f DIR --yes
        > Create 1 object
        >   Deployment   -n shop   web
        >   Deployment: saved without field managers; if you use Helm 4 or server-side apply, apply once without changes, or the next apply cannot remove or rename anything
        >   Warning: deployment.apps/web: without the owner reference to deployment.apps/web, which cannot be restored before this object (spec.template.metadata.ownerReferences)
        >
        > Created 1 object.
        >   deployment.apps/web: the cluster has added or updated spec.replicas
        >
        > Warning: deployment.apps/web: without the owner reference to deployment.apps/web, which cannot be restored before this object (spec.template.metadata.ownerReferences)
        > exit status 2
        get deployments.apps web /spec/template/metadata/ownerReferences
        > []
    "#]]);
}

#[test]
fn records_of_an_operator_are_treated_like_the_status() {
    check(&expect![[r#"
        define Widget widgets.example.com
        saved {apiVersion: example.com/v1, kind: Widget, metadata: {name: a, annotations: {kopf.zalando.org/last-handled-configuration: '{}', db.example/kopf-managed: 'yes', db.example/create_fn: '{"started": "2026-01-01"}', db.example/size: large}}, status: {id: 7}}
        $ restore -f DIR --yes
        > Create 1 object
        >   Widget   -n shop   a
        >   widget.example.com/a: the operator's record of its work is left out, so it sets the object up again; --include-status prevents that
        >   Widget: the status is restored
        >
        > Created 1 object.
        > exit status 0
        get widgets.example.com a /metadata/annotations
        > {"db.example/kopf-managed":"yes","db.example/size":"large"}
        $ delete widget/a --yes --no-save -o name
        > widget.example.com/a
        > exit status 0
        $ restore -f DIR --yes --include-status
        > Create 1 object
        >   Widget   -n shop   a
        >   widget.example.com/a: the operator takes it for set up, and does not make again what it has deleted
        >   Widget: the status is restored
        >
        > Created 1 object.
        > exit status 0
        get widgets.example.com a /metadata/annotations /status
        > {"db.example/create_fn":"{\"started\": \"2026-01-01\"}","db.example/kopf-managed":"yes","db.example/size":"large","kopf.zalando.org/last-handled-configuration":"{}"}
        > {"id":7}
    "#]]);
}

#[test]
fn differences_name_their_fields_but_no_secret_value() {
    check(&expect![[r#"
        post /api/v1/namespaces/shop/services {metadata: {name: web, labels: {extra: a}}, spec: {clusterIP: 10.0.0.9, ports: [{port: 80, nodePort: 30009}]}}
        post /api/v1/namespaces/shop/secrets {metadata: {name: login}, data: {user: YQ==, password: Yg==}}
        post /api/v1/namespaces/shop/pods {metadata: {name: plain}, spec: {dnsPolicy: ClusterFirst, containers: [{name: a, resources: {limits: {cpu: 500m, memory: 1Gi}}}]}}
        saved {apiVersion: v1, kind: Service, metadata: {name: web, uid: a, labels: {app.kubernetes.io/name: web}}, spec: {clusterIP: 10.0.0.1, ports: [{port: 80, nodePort: 30001}]}}
        saved {apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {user: a, password: secret}}
        saved {apiVersion: v1, kind: Pod, metadata: {name: plain}, spec: {hostNetwork: false, containers: [{name: a, resources: {limits: {cpu: 0.5, memory: 1024Mi}}}]}}
        $ restore -f DIR
        > Already in the cluster: 3 objects
        >   service/web: the cluster has added metadata.labels.extra
        >   Warning: secret/login: differs from the saved object in data.password, and is not overwritten
        >   Warning: service/web: differs from the saved object in metadata.labels[app.kubernetes.io/name], spec.clusterIP (was 10.0.0.1, is 10.0.0.9), spec.ports[0].nodePort (was 30001, is 30009), and is not overwritten
        >
        > Nothing to do.
        > exit status 2
    "#]]);
}

#[test]
fn service_comes_before_its_owner() {
    check(&expect![[r#"
        define Widget widgets.example.com
        widget/a @shop
        svc/a @shop owners=[widget/a*]
        dump
        $ delete widget/a --yes --no-save -o name
        > service/a
        > widget.example.com/a
        > exit status 0
        collect
        writes
        > Delete /apis/example.com/v1/widgets/a
        $ restore -f DIR --yes -o name
        > service/a
        > widget.example.com/a
        > exit status 0
        writes
        > Post /api/v1/services
        > Post /apis/example.com/v1/widgets
        > Patch /api/v1/services/a
    "#]]);
}

#[test]
fn what_a_workload_needs_and_the_cluster_lacks_is_named() {
    check(&expect![[r#"
        cm/present @shop
        pvc/data-db-1 @shop
        saved {apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {template: {spec: {serviceAccountName: web, volumes: [{persistentVolumeClaim: {claimName: files}}, {configMap: {name: present}}, {configMap: {name: kube-root-ca.crt}}, {secret: {secretName: extra, optional: true}}], containers: [{env: [{valueFrom: {secretKeyRef: {name: password}}}]}]}}}}
        saved {apiVersion: batch/v1, kind: CronJob, metadata: {name: backup}, spec: {jobTemplate: {spec: {template: {spec: {containers: [{envFrom: [{configMapRef: {name: settings}}]}]}}}}}}
        saved {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {volumeClaimTemplates: [{metadata: {name: data}}]}, status: {replicas: 2}}
        saved {apiVersion: v1, kind: Service, metadata: {name: web}, status: {loadBalancer: {ingress: [{ip: 192.0.2.7}]}}}
        $ restore -f DIR --yes
        > Create 4 objects
        >   CronJob       -n shop   backup
        >   Deployment    -n shop   web
        >   Service       -n shop   web
        >   StatefulSet   -n shop   db
        >   service/web: gets a new load balancer, whose address may not be 192.0.2.7
        >   Warning: statefulset.apps/db: starts with new claims, because these are neither saved nor in the cluster: persistentvolumeclaim/data-db-0
        >   Warning: cronjob.batch/backup: needs what is neither saved nor in the cluster: configmap/settings
        >   Warning: deployment.apps/web: needs what is neither saved nor in the cluster: persistentvolumeclaim/files, secret/password, serviceaccount/web
        >
        > Created 4 objects.
        >
        > Warning: statefulset.apps/db: starts with new claims, because these are neither saved nor in the cluster: persistentvolumeclaim/data-db-0
        > Warning: cronjob.batch/backup: needs what is neither saved nor in the cluster: configmap/settings
        > Warning: deployment.apps/web: needs what is neither saved nor in the cluster: persistentvolumeclaim/files, secret/password, serviceaccount/web
        > exit status 2
    "#]]);
}

#[test]
fn empty_false_and_added_values_count() {
    check(&expect![[r#"
        define Widget widgets.example.com
        post /apis/example.com/v1/namespaces/shop/widgets {apiVersion: example.com/v1, kind: Widget, metadata: {name: written}, spec: {ingress: [{}]}}
        post /apis/example.com/v1/namespaces/shop/widgets {apiVersion: example.com/v1, kind: Widget, metadata: {name: dumped, annotations: {allow: all}}, spec: {from: [{}], open: true}}
        saved {apiVersion: example.com/v1, kind: Widget, metadata: {name: written}, spec: {ingress: [], backup: false}}
        saved {apiVersion: example.com/v1, kind: Widget, metadata: {name: dumped, uid: old, annotations: {allow: some}}, spec: {from: [{namespaceSelector: {}}]}, status: {id: 7}}
        $ restore -f DIR --include-status
        > Already in the cluster: 2 objects
        >   Warning: widget.example.com/written: differs from the saved object in spec.backup, spec.ingress, and is not overwritten
        >   Warning: widget.example.com/dumped: differs from the saved object in spec.from[0].namespaceSelector, metadata.annotations.allow, spec.open, status.id, and is not overwritten
        >
        > Nothing to do.
        > exit status 2
    "#]]);
}

#[test]
fn what_the_server_adds_to_a_pod_is_no_difference() {
    check(&expect![[r#"
        post /api/v1/namespaces/shop/pods {metadata: {name: a}, spec: {imagePullSecrets: [{name: login}], volumes: [{name: kube-api-access-x}], tolerations: [{key: node.kubernetes.io/not-ready, tolerationSeconds: 300}], containers: [{name: a, volumeMounts: [{name: data}, {name: kube-api-access-x}]}]}}
        saved {apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {imagePullSecrets: [{name: login}], containers: [{name: a, volumeMounts: [{name: data}]}]}}
        $ restore -f DIR
        > Already in the cluster: 1 object
        >   pod/a: pulls its images without secret/login, which the cluster lacks
        >
        > Nothing to do.
        > exit status 0
    "#]]);
}

#[test]
fn record_of_an_operator_in_the_status_is_named_too() {
    check(&expect![[r#"
        define Widget widgets.example.com
        saved {apiVersion: example.com/v1, kind: Widget, metadata: {name: a}, status: {kopf: {last-handled-configuration: '{}'}}}
        $ restore -f DIR --yes
        > Create 1 object
        >   Widget   -n shop   a
        >   widget.example.com/a: the operator's record of its work is left out, so it sets the object up again; --include-status prevents that
        >   Widget: the status is restored
        >
        > Created 1 object.
        > exit status 0
    "#]]);
}
