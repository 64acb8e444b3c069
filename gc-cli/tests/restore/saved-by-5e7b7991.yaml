# Objects saved by kubectl gc, format 1
# 2026-12-28T23:22:56Z, context it, server https://127.0.0.1:42949
# To create them again: kubectl gc restore -f FILE
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  creationTimestamp: "2026-12-28T23:22:40Z"
  generation: 1
  managedFields:
    - apiVersion: apiextensions.k8s.io/v1
      fieldsType: FieldsV1
      fieldsV1:
        "f:spec":
          "f:group": {}
          "f:names":
            "f:kind": {}
            "f:plural": {}
          "f:scope": {}
          "f:versions": {}
      manager: kubectl
      operation: Apply
      time: "2026-12-28T23:22:40Z"
    - apiVersion: apiextensions.k8s.io/v1
      fieldsType: FieldsV1
      fieldsV1:
        "f:status":
          "f:acceptedNames":
            "f:kind": {}
            "f:listKind": {}
            "f:plural": {}
            "f:singular": {}
          "f:conditions":
            "k:{\"type\":\"Established\"}":
              ".": {}
              "f:lastTransitionTime": {}
              "f:message": {}
              "f:reason": {}
              "f:status": {}
              "f:type": {}
            "k:{\"type\":\"NamesAccepted\"}":
              ".": {}
              "f:lastTransitionTime": {}
              "f:message": {}
              "f:reason": {}
              "f:status": {}
              "f:type": {}
      manager: kube-apiserver
      operation: Update
      subresource: status
      time: "2026-12-28T23:22:41Z"
  name: databases.restore.example
  resourceVersion: "354"
  uid: "98826524-7305-4964-9f9f-bb20c6697c3f"
spec:
  conversion:
    strategy: None
  group: restore.example
  names:
    kind: Database
    listKind: DatabaseList
    plural: databases
    singular: database
  scope: Namespaced
  versions:
    - name: v1
      schema:
        openAPIV3Schema:
          type: object
          x-kubernetes-preserve-unknown-fields: true
      served: true
      storage: true
      subresources:
        status: {}
status:
  acceptedNames:
    kind: Database
    listKind: DatabaseList
    plural: databases
    singular: database
  conditions:
    - lastTransitionTime: "2026-12-28T23:22:40Z"
      message: "no conflicts found"
      reason: NoConflicts
      status: "True"
      type: NamesAccepted
    - lastTransitionTime: "2026-12-28T23:22:41Z"
      message: "the initial names have been accepted"
      reason: InitialNamesAccepted
      status: "True"
      type: Established
  storedVersions:
    - v1
---
apiVersion: v1
data:
  "1e3": "0o7"
  breaks: "a\u2028b\u000d\n"
  commit: "12e4567"
  "on": "no"
  script: |
    one

    ---
      two
kind: ConfigMap
metadata:
  creationTimestamp: "2026-12-28T23:22:42Z"
  managedFields:
    - apiVersion: v1
      fieldsType: FieldsV1
      fieldsV1:
        "f:data":
          "f:1e3": {}
          "f:breaks": {}
          "f:commit": {}
          "f:on": {}
          "f:script": {}
      manager: kubectl
      operation: Apply
      time: "2026-12-28T23:22:42Z"
  name: odd
  namespace: store
  resourceVersion: "387"
  uid: d1695565-a80d-4b57-9092-a65a46a64507
---
apiVersion: apps/v1
data:
  spec:
    template:
      "$patch": replace
      metadata:
        labels:
          app: db
      spec:
        containers:
          - image: db
            imagePullPolicy: Always
            name: db
            resources: {}
            terminationMessagePath: "/dev/termination-log"
            terminationMessagePolicy: File
        dnsPolicy: ClusterFirst
        restartPolicy: Always
        schedulerName: default-scheduler
        securityContext: {}
        terminationGracePeriodSeconds: 30
kind: ControllerRevision
metadata:
  creationTimestamp: "2026-12-28T23:22:41Z"
  labels:
    app: db
    controller.kubernetes.io/hash: "5698f776cc"
  name: db-5698f776cc
  namespace: store
  ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: StatefulSet
      name: db
      uid: "11f7a733-88b3-4ab5-aeff-df50286ef9fb"
  resourceVersion: "360"
  uid: b17d5585-af05-43ff-aec9-13ce87ef6fcd
revision: 1
---
apiVersion: apps/v1
data:
  spec:
    template:
      "$patch": replace
      metadata:
        labels:
          app: orders
      spec:
        containers:
          - image: db
            imagePullPolicy: Always
            name: db
            resources: {}
            terminationMessagePath: "/dev/termination-log"
            terminationMessagePolicy: File
        dnsPolicy: ClusterFirst
        restartPolicy: Always
        schedulerName: default-scheduler
        securityContext: {}
        terminationGracePeriodSeconds: 30
kind: ControllerRevision
metadata:
  creationTimestamp: "2026-12-28T23:22:51Z"
  labels:
    app: orders
    controller.kubernetes.io/hash: "64cb86b7cb"
  name: orders-64cb86b7cb
  namespace: store
  ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: StatefulSet
      name: orders
      uid: "212cb732-b933-4df0-9e77-f936e27a044f"
  resourceVersion: "402"
  uid: "03a74840-82bf-4fea-9ceb-bb72aa9d68a9"
revision: 1
---
apiVersion: restore.example/v1
kind: Database
metadata:
  creationTimestamp: "2026-12-28T23:22:47Z"
  generation: 1
  name: orders
  namespace: store
  resourceVersion: "397"
  uid: e4b650dd-37b7-48e9-83c7-476f2cb0f021
spec:
  size: 0.5
status:
  id: db-17
---
apiVersion: apps/v1
kind: Deployment
metadata:
  annotations:
    deployment.kubernetes.io/revision: "1"
  creationTimestamp: "2026-12-28T23:22:41Z"
  generation: 1
  managedFields:
    - apiVersion: apps/v1
      fieldsType: FieldsV1
      fieldsV1:
        "f:spec":
          "f:replicas": {}
          "f:selector": {}
          "f:template":
            "f:metadata":
              "f:labels":
                "f:app": {}
            "f:spec":
              "f:containers":
                "k:{\"name\":\"web\"}":
                  ".": {}
                  "f:image": {}
                  "f:name": {}
      manager: kubectl
      operation: Apply
      time: "2026-12-28T23:22:41Z"
    - apiVersion: apps/v1
      fieldsType: FieldsV1
      fieldsV1:
        "f:metadata":
          "f:annotations":
            ".": {}
            "f:deployment.kubernetes.io/revision": {}
        "f:status":
          "f:conditions":
            ".": {}
            "k:{\"type\":\"Available\"}":
              ".": {}
              "f:lastTransitionTime": {}
              "f:lastUpdateTime": {}
              "f:message": {}
              "f:reason": {}
              "f:status": {}
              "f:type": {}
            "k:{\"type\":\"Progressing\"}":
              ".": {}
              "f:lastTransitionTime": {}
              "f:lastUpdateTime": {}
              "f:message": {}
              "f:reason": {}
              "f:status": {}
              "f:type": {}
          "f:observedGeneration": {}
          "f:replicas": {}
          "f:terminatingReplicas": {}
          "f:unavailableReplicas": {}
          "f:updatedReplicas": {}
      manager: kube-controller-manager
      operation: Update
      subresource: status
      time: "2026-12-28T23:22:42Z"
  name: web
  namespace: store
  resourceVersion: "386"
  uid: "7fa37d9b-60d5-401a-90d3-a9661f1ef033"
spec:
  progressDeadlineSeconds: 600
  replicas: 2
  revisionHistoryLimit: 10
  selector:
    matchLabels:
      app: web
  strategy:
    rollingUpdate:
      maxSurge: "25%"
      maxUnavailable: "25%"
    type: RollingUpdate
  template:
    metadata:
      labels:
        app: web
    spec:
      containers:
        - image: web
          imagePullPolicy: Always
          name: web
          resources: {}
          terminationMessagePath: "/dev/termination-log"
          terminationMessagePolicy: File
      dnsPolicy: ClusterFirst
      restartPolicy: Always
      schedulerName: default-scheduler
      securityContext: {}
      terminationGracePeriodSeconds: 30
status:
  conditions:
    - lastTransitionTime: "2026-12-28T23:22:41Z"
      lastUpdateTime: "2026-12-28T23:22:41Z"
      message: "Deployment does not have minimum availability."
      reason: MinimumReplicasUnavailable
      status: "False"
      type: Available
    - lastTransitionTime: "2026-12-28T23:22:41Z"
      lastUpdateTime: "2026-12-28T23:22:41Z"
      message: "ReplicaSet \"web-5b7df8b546\" is progressing."
      reason: ReplicaSetUpdated
      status: "True"
      type: Progressing
  observedGeneration: 1
  replicas: 2
  terminatingReplicas: 0
  unavailableReplicas: 2
  updatedReplicas: 2
---
apiVersion: v1
kind: Endpoints
metadata:
  annotations:
    endpoints.kubernetes.io/last-change-trigger-time: "2026-12-28T23:22:41Z"
  creationTimestamp: "2026-12-28T23:22:41Z"
  labels:
    endpoints.kubernetes.io/managed-by: endpoint-controller
    service.kubernetes.io/headless: ""
  name: db
  namespace: store
  resourceVersion: "383"
  uid: "3a9caf04-6659-4a70-802e-bbbd280a658b"
---
apiVersion: v1
kind: Endpoints
metadata:
  annotations:
    endpoints.kubernetes.io/last-change-trigger-time: "2026-12-28T23:22:41Z"
  creationTimestamp: "2026-12-28T23:22:41Z"
  labels:
    endpoints.kubernetes.io/managed-by: endpoint-controller
  name: web
  namespace: store
  resourceVersion: "376"
  uid: "5a77f919-758b-4973-b50f-c1be6865fd0e"
---
addressType: IPv4
apiVersion: discovery.k8s.io/v1
endpoints: null
kind: EndpointSlice
metadata:
  annotations:
    endpoints.kubernetes.io/last-change-trigger-time: "2026-12-28T23:22:41Z"
  creationTimestamp: "2026-12-28T23:22:41Z"
  generateName: db-
  generation: 1
  labels:
    endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io
    kubernetes.io/service-name: db
    service.kubernetes.io/headless: ""
  name: db-5rb76
  namespace: store
  ownerReferences:
    - apiVersion: v1
      blockOwnerDeletion: true
      controller: true
      kind: Service
      name: db
      uid: be216822-cece-446d-bdfa-3f55cfcd1801
  resourceVersion: "381"
  uid: "95fb1d49-ddd0-40a7-81be-dbbb1d8a0d40"
ports: null
---
addressType: IPv4
apiVersion: discovery.k8s.io/v1
endpoints: null
kind: EndpointSlice
metadata:
  annotations:
    endpoints.kubernetes.io/last-change-trigger-time: "2026-12-28T23:22:41Z"
  creationTimestamp: "2026-12-28T23:22:41Z"
  generateName: web-
  generation: 1
  labels:
    endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io
    kubernetes.io/service-name: web
  name: web-sttv4
  namespace: store
  ownerReferences:
    - apiVersion: v1
      blockOwnerDeletion: true
      controller: true
      kind: Service
      name: web
      uid: ffcd9ee3-d334-4fd7-be19-2e3e6eaabf50
  resourceVersion: "375"
  uid: c0fe15a6-16b5-45be-b041-1815bcc9f5c8
ports: null
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  annotations:
    pv.kubernetes.io/bind-completed: "yes"
    pv.kubernetes.io/bound-by-controller: "yes"
  creationTimestamp: "2026-12-28T23:22:41Z"
  finalizers:
    - kubernetes.io/pvc-protection
  labels:
    app: db
  name: data-db-0
  namespace: store
  ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: StatefulSet
      name: db
      uid: "11f7a733-88b3-4ab5-aeff-df50286ef9fb"
  resourceVersion: "390"
  uid: b23b3d55-fa76-4a19-853b-43f60ca478a5
spec:
  accessModes:
    - ReadWriteOnce
  resources:
    requests:
      storage: "1Gi"
  volumeMode: Filesystem
  volumeName: disk-1
status:
  accessModes:
    - ReadWriteOnce
  capacity:
    storage: "1Gi"
  phase: Bound
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: "2026-12-28T23:22:41Z"
  generateName: db-
  generation: 1
  labels:
    app: db
    apps.kubernetes.io/pod-index: "0"
    controller-revision-hash: db-5698f776cc
    statefulset.kubernetes.io/pod-name: db-0
  name: db-0
  namespace: store
  ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: StatefulSet
      name: db
      uid: "11f7a733-88b3-4ab5-aeff-df50286ef9fb"
  resourceVersion: "368"
  uid: bffc93f2-da2e-4914-ae0c-da5830a2d768
spec:
  containers:
    - image: db
      imagePullPolicy: Always
      name: db
      resources: {}
      terminationMessagePath: "/dev/termination-log"
      terminationMessagePolicy: File
      volumeMounts:
        - mountPath: "/var/run/secrets/kubernetes.io/serviceaccount"
          name: kube-api-access-t9h7t
          readOnly: true
  dnsPolicy: ClusterFirst
  enableServiceLinks: true
  hostname: db-0
  preemptionPolicy: PreemptLowerPriority
  priority: 0
  restartPolicy: Always
  schedulerName: default-scheduler
  securityContext: {}
  serviceAccount: default
  serviceAccountName: default
  terminationGracePeriodSeconds: 30
  tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
  volumes:
    - name: data
      persistentVolumeClaim:
        claimName: data-db-0
    - name: kube-api-access-t9h7t
      projected:
        defaultMode: 420
        sources:
          - serviceAccountToken:
              expirationSeconds: 3607
              path: token
          - configMap:
              items:
                - key: ca.crt
                  path: ca.crt
              name: kube-root-ca.crt
          - downwardAPI:
              items:
                - fieldRef:
                    apiVersion: v1
                    fieldPath: metadata.namespace
                  path: namespace
status:
  phase: Pending
  qosClass: BestEffort
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: "2026-12-28T23:22:41Z"
  generateName: web-5b7df8b546-
  generation: 1
  labels:
    app: web
    pod-template-hash: "5b7df8b546"
  name: web-5b7df8b546-h7kzt
  namespace: store
  ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: web-5b7df8b546
      uid: "3fda6d25-38f7-42b3-9fa7-daebf3bb3391"
  resourceVersion: "364"
  uid: "6fb6a5a0-b609-4b28-bc7f-909b7c8d131c"
spec:
  containers:
    - image: web
      imagePullPolicy: Always
      name: web
      resources: {}
      terminationMessagePath: "/dev/termination-log"
      terminationMessagePolicy: File
      volumeMounts:
        - mountPath: "/var/run/secrets/kubernetes.io/serviceaccount"
          name: kube-api-access-4tm6r
          readOnly: true
  dnsPolicy: ClusterFirst
  enableServiceLinks: true
  preemptionPolicy: PreemptLowerPriority
  priority: 0
  restartPolicy: Always
  schedulerName: default-scheduler
  securityContext: {}
  serviceAccount: default
  serviceAccountName: default
  terminationGracePeriodSeconds: 30
  tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
  volumes:
    - name: kube-api-access-4tm6r
      projected:
        defaultMode: 420
        sources:
          - serviceAccountToken:
              expirationSeconds: 3607
              path: token
          - configMap:
              items:
                - key: ca.crt
                  path: ca.crt
              name: kube-root-ca.crt
          - downwardAPI:
              items:
                - fieldRef:
                    apiVersion: v1
                    fieldPath: metadata.namespace
                  path: namespace
status:
  phase: Pending
  qosClass: BestEffort
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: "2026-12-28T23:22:41Z"
  generateName: web-5b7df8b546-
  generation: 1
  labels:
    app: web
    pod-template-hash: "5b7df8b546"
  name: web-5b7df8b546-rxl8p
  namespace: store
  ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: web-5b7df8b546
      uid: "3fda6d25-38f7-42b3-9fa7-daebf3bb3391"
  resourceVersion: "361"
  uid: ad643a3a-8365-4287-a61a-a1404ccb8510
spec:
  containers:
    - image: web
      imagePullPolicy: Always
      name: web
      resources: {}
      terminationMessagePath: "/dev/termination-log"
      terminationMessagePolicy: File
      volumeMounts:
        - mountPath: "/var/run/secrets/kubernetes.io/serviceaccount"
          name: kube-api-access-nwb8w
          readOnly: true
  dnsPolicy: ClusterFirst
  enableServiceLinks: true
  preemptionPolicy: PreemptLowerPriority
  priority: 0
  restartPolicy: Always
  schedulerName: default-scheduler
  securityContext: {}
  serviceAccount: default
  serviceAccountName: default
  terminationGracePeriodSeconds: 30
  tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
  volumes:
    - name: kube-api-access-nwb8w
      projected:
        defaultMode: 420
        sources:
          - serviceAccountToken:
              expirationSeconds: 3607
              path: token
          - configMap:
              items:
                - key: ca.crt
                  path: ca.crt
              name: kube-root-ca.crt
          - downwardAPI:
              items:
                - fieldRef:
                    apiVersion: v1
                    fieldPath: metadata.namespace
                  path: namespace
status:
  phase: Pending
  qosClass: BestEffort
---
apiVersion: apps/v1
kind: ReplicaSet
metadata:
  annotations:
    deployment.kubernetes.io/desired-replicas: "2"
    deployment.kubernetes.io/max-replicas: "3"
    deployment.kubernetes.io/revision: "1"
  creationTimestamp: "2026-12-28T23:22:41Z"
  generation: 1
  labels:
    app: web
    pod-template-hash: "5b7df8b546"
  name: web-5b7df8b546
  namespace: store
  ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: Deployment
      name: web
      uid: "7fa37d9b-60d5-401a-90d3-a9661f1ef033"
  resourceVersion: "379"
  uid: "3fda6d25-38f7-42b3-9fa7-daebf3bb3391"
spec:
  replicas: 2
  selector:
    matchLabels:
      app: web
      pod-template-hash: "5b7df8b546"
  template:
    metadata:
      labels:
        app: web
        pod-template-hash: "5b7df8b546"
    spec:
      containers:
        - image: web
          imagePullPolicy: Always
          name: web
          resources: {}
          terminationMessagePath: "/dev/termination-log"
          terminationMessagePolicy: File
      dnsPolicy: ClusterFirst
      restartPolicy: Always
      schedulerName: default-scheduler
      securityContext: {}
      terminationGracePeriodSeconds: 30
status:
  fullyLabeledReplicas: 2
  observedGeneration: 1
  replicas: 2
  terminatingReplicas: 0
---
apiVersion: v1
data:
  password: "ZXhhbXBsZQ=="
kind: Secret
metadata:
  creationTimestamp: "2026-12-28T23:22:50Z"
  name: orders
  namespace: store
  ownerReferences:
    - apiVersion: restore.example/v1
      controller: true
      kind: Database
      name: orders
      uid: e4b650dd-37b7-48e9-83c7-476f2cb0f021
  resourceVersion: "400"
  uid: "616a02f1-98f9-41d0-9312-828569d090eb"
type: Opaque
---
apiVersion: v1
kind: Service
metadata:
  creationTimestamp: "2026-12-28T23:22:41Z"
  managedFields:
    - apiVersion: v1
      fieldsType: FieldsV1
      fieldsV1:
        "f:spec":
          "f:clusterIP": {}
          "f:selector": {}
      manager: kubectl
      operation: Apply
      time: "2026-12-28T23:22:41Z"
  name: db
  namespace: store
  resourceVersion: "377"
  uid: be216822-cece-446d-bdfa-3f55cfcd1801
spec:
  clusterIP: None
  clusterIPs:
    - None
  internalTrafficPolicy: Cluster
  ipFamilies:
    - IPv4
  ipFamilyPolicy: SingleStack
  selector:
    app: db
  sessionAffinity: None
  type: ClusterIP
status:
  loadBalancer: {}
---
apiVersion: v1
kind: Service
metadata:
  creationTimestamp: "2026-12-28T23:22:41Z"
  managedFields:
    - apiVersion: v1
      fieldsType: FieldsV1
      fieldsV1:
        "f:spec":
          "f:ports":
            "k:{\"port\":80,\"protocol\":\"TCP\"}":
              ".": {}
              "f:port": {}
          "f:selector": {}
          "f:type": {}
      manager: kubectl
      operation: Apply
      time: "2026-12-28T23:22:41Z"
  name: web
  namespace: store
  resourceVersion: "371"
  uid: ffcd9ee3-d334-4fd7-be19-2e3e6eaabf50
spec:
  clusterIP: "10.96.91.86"
  clusterIPs:
    - "10.96.91.86"
  externalTrafficPolicy: Cluster
  internalTrafficPolicy: Cluster
  ipFamilies:
    - IPv4
  ipFamilyPolicy: SingleStack
  ports:
    - nodePort: 31205
      port: 80
      protocol: TCP
      targetPort: 80
  selector:
    app: web
  sessionAffinity: None
  type: NodePort
status:
  loadBalancer: {}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  creationTimestamp: "2026-12-28T23:22:41Z"
  generation: 1
  managedFields:
    - apiVersion: apps/v1
      fieldsType: FieldsV1
      fieldsV1:
        "f:spec":
          "f:persistentVolumeClaimRetentionPolicy":
            "f:whenDeleted": {}
          "f:selector": {}
          "f:template":
            "f:metadata":
              "f:labels":
                "f:app": {}
            "f:spec":
              "f:containers":
                "k:{\"name\":\"db\"}":
                  ".": {}
                  "f:image": {}
                  "f:name": {}
          "f:volumeClaimTemplates": {}
      manager: kubectl
      operation: Apply
      time: "2026-12-28T23:22:41Z"
    - apiVersion: apps/v1
      fieldsType: FieldsV1
      fieldsV1:
        "f:status":
          "f:collisionCount": {}
          "f:currentReplicas": {}
          "f:currentRevision": {}
          "f:observedGeneration": {}
          "f:replicas": {}
          "f:updateRevision": {}
          "f:updatedReplicas": {}
      manager: kube-controller-manager
      operation: Update
      subresource: status
      time: "2026-12-28T23:22:42Z"
  name: db
  namespace: store
  resourceVersion: "389"
  uid: "11f7a733-88b3-4ab5-aeff-df50286ef9fb"
spec:
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Delete
    whenScaled: Retain
  podManagementPolicy: OrderedReady
  replicas: 1
  revisionHistoryLimit: 10
  selector:
    matchLabels:
      app: db
  serviceName: ""
  template:
    metadata:
      labels:
        app: db
    spec:
      containers:
        - image: db
          imagePullPolicy: Always
          name: db
          resources: {}
          terminationMessagePath: "/dev/termination-log"
          terminationMessagePolicy: File
      dnsPolicy: ClusterFirst
      restartPolicy: Always
      schedulerName: default-scheduler
      securityContext: {}
      terminationGracePeriodSeconds: 30
  updateStrategy:
    rollingUpdate:
      partition: 0
    type: RollingUpdate
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: "1Gi"
        volumeMode: Filesystem
      status:
        phase: Pending
status:
  availableReplicas: 0
  collisionCount: 0
  currentReplicas: 1
  currentRevision: db-5698f776cc
  observedGeneration: 1
  replicas: 1
  updateRevision: db-5698f776cc
  updatedReplicas: 1
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  creationTimestamp: "2026-12-28T23:22:51Z"
  generation: 1
  name: orders
  namespace: store
  ownerReferences:
    - apiVersion: restore.example/v1
      controller: true
      kind: Database
      name: orders
      uid: e4b650dd-37b7-48e9-83c7-476f2cb0f021
  resourceVersion: "403"
  uid: "212cb732-b933-4df0-9e77-f936e27a044f"
spec:
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  podManagementPolicy: OrderedReady
  replicas: 0
  revisionHistoryLimit: 10
  selector:
    matchLabels:
      app: orders
  serviceName: ""
  template:
    metadata:
      labels:
        app: orders
    spec:
      containers:
        - image: db
          imagePullPolicy: Always
          name: db
          resources: {}
          terminationMessagePath: "/dev/termination-log"
          terminationMessagePolicy: File
      dnsPolicy: ClusterFirst
      restartPolicy: Always
      schedulerName: default-scheduler
      securityContext: {}
      terminationGracePeriodSeconds: 30
  updateStrategy:
    rollingUpdate:
      partition: 0
    type: RollingUpdate
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        ownerReferences:
          - apiVersion: restore.example/v1
            controller: true
            kind: Database
            name: orders
            uid: e4b650dd-37b7-48e9-83c7-476f2cb0f021
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: "1Gi"
        volumeMode: Filesystem
      status:
        phase: Pending
status:
  availableReplicas: 0
  collisionCount: 0
  currentRevision: orders-64cb86b7cb
  observedGeneration: 1
  replicas: 0
  updateRevision: orders-64cb86b7cb
