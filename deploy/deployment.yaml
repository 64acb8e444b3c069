# Two instances of gc-daemon on the control plane. One leads, and the other one takes over if it fails.
#
#   kubectl apply -f deploy/deployment.yaml
#
# Before you apply it, set `image` to the image of a release, or to your own; see docs/install.md#the-image. It is
# an alternative to the chart: in the same namespace, it would replace the chart's Deployment.
#
# rbac.yaml explains the permissions. The ClusterRole and its binding are not called gc-daemon, because a release of the
# chart in any namespace has that name.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: gc-daemon
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: gc-daemon-deployment
rules:
- apiGroups: ["*"]
  resources: ["*"]
  verbs: ["get", "list", "watch", "patch", "update", "delete"]
- apiGroups: ["", "events.k8s.io"]
  resources: ["events"]
  verbs: ["create", "patch"]
- apiGroups: ["authentication.k8s.io"]
  resources: ["tokenreviews"]
  verbs: ["create"]
- apiGroups: ["authorization.k8s.io"]
  resources: ["subjectaccessreviews"]
  verbs: ["create"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: gc-daemon
  namespace: kube-system
rules:
- apiGroups: ["coordination.k8s.io"]
  resources: ["leases"]
  verbs: ["create"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: gc-daemon
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: gc-daemon
subjects:
- kind: ServiceAccount
  name: gc-daemon
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: gc-daemon-deployment
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: gc-daemon-deployment
subjects:
- kind: ServiceAccount
  name: gc-daemon
  namespace: kube-system
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: gc-daemon
  namespace: kube-system
  labels:
    app.kubernetes.io/name: gc-daemon
spec:
  replicas: 2
  # Stops an old instance first, so that the new one can take its node.
  strategy:
    rollingUpdate:
      maxSurge: 0
      maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: gc-daemon
  template:
    metadata:
      labels:
        app.kubernetes.io/name: gc-daemon
    spec:
      serviceAccountName: gc-daemon
      priorityClassName: system-cluster-critical
      tolerations:
      - key: node-role.kubernetes.io/control-plane
        operator: Exists
        effect: NoSchedule
      # Dedicated servers of RKE2 and k3s have these taints.
      - key: node-role.kubernetes.io/etcd
        operator: Exists
      - key: CriticalAddonsOnly
        operator: Exists
      affinity:
        # The value of this label is empty with kubeadm, and "true" with k3s and RKE2.
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
            - matchExpressions:
              - key: node-role.kubernetes.io/control-plane
                operator: Exists
        # Only preferred: on a single node, a pending instance would block every rollout.
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm:
              topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: gc-daemon
      # The user is that of the image, 65532. OpenShift assigns its own, and refuses pods that name one.
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: gc-daemon
        # Invalid on purpose: with a valid tag, the node would pull this name from Docker Hub, where it is not ours.
        image: gc-daemon:{set-your-image}
        # To see what gc-daemon would delete while the built-in garbage collector still runs, add --dry-run.
        # --cascade-limit holds deletions until you decide, also intended ones: see docs/prevent.md.
        args: ["--secure-port=10263"]
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: ["ALL"]
        # For the probes, and for Prometheus. docs/reference.md says who can read the metrics.
        ports:
        - name: https
          containerPort: 10263
        livenessProbe:
          httpGet:
            scheme: HTTPS
            port: https
            path: /livez
          periodSeconds: 10
          timeoutSeconds: 5
          failureThreshold: 6
        readinessProbe:
          httpGet:
            scheme: HTTPS
            port: https
            path: /readyz
          periodSeconds: 5
          timeoutSeconds: 5
        # docs/performance.md says how much memory gc-daemon needs for your number of objects and resources.
        resources:
          requests:
            cpu: 100m
            memory: 64Mi
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: gc-daemon
  namespace: kube-system
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: gc-daemon
