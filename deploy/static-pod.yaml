# gc-daemon as a static pod, beside kube-apiserver. For control planes whose components are static pods, as with kubeadm.
#
# A static pod cannot use a service account, so it needs a kubeconfig; see docs/node.md. In short:
#
#   kubectl apply -f deploy/rbac.yaml
#   install -D -o 65532 -m 0400 KUBECONFIG /etc/kubernetes/gc-daemon.conf
#   install -D -m 0600 deploy/static-pod.yaml /etc/kubernetes/manifests/gc-daemon.yaml
#
# First set `image` to the image of a release, or to your own; see docs/install.md#the-image.
# The settings of the container are those in deployment.yaml, and a test compares them.
apiVersion: v1
kind: Pod
metadata:
  name: gc-daemon
  namespace: kube-system
  labels:
    app.kubernetes.io/name: gc-daemon
spec:
  priorityClassName: system-node-critical
  # The kubelet does not look up the priority class of a static pod.
  priority: 2000001000
  # As for the other components of the control plane, so that it does not depend on the network of the pods.
  hostNetwork: true
  securityContext:
    runAsNonRoot: true
    runAsUser: 65532
    runAsGroup: 65532
    seccompProfile:
      type: RuntimeDefault
  volumes:
  - name: kubeconfig
    hostPath:
      path: /etc/kubernetes/gc-daemon.conf
      type: File
  containers:
  - name: gc-daemon
    # Invalid on purpose: with a valid tag, the node would pull this name from Docker Hub, where it is not ours.
    image: gc-daemon:{set-your-image}
    # --cascade-limit holds deletions until you decide, also intended ones: see docs/prevent.md.
    args: ["--kubeconfig=/etc/kubernetes/gc-daemon.conf", "--secure-port=10263"]
    volumeMounts:
    - name: kubeconfig
      mountPath: /etc/kubernetes/gc-daemon.conf
      readOnly: true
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
