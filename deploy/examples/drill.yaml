# The application of docs/undo.md: one pod with a small disk of the default storage class.
apiVersion: v1
kind: Namespace
metadata:
  name: gc-drill
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: notes
  namespace: gc-drill
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 1Gi
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: notes
  namespace: gc-drill
spec:
  selector:
    matchLabels:
      app: notes
  template:
    metadata:
      labels:
        app: notes
    spec:
      # `sleep` ignores SIGTERM as a container's first process, so the deleted pod keeps its disk for this long.
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      securityContext:
        # OpenShift assigns these two itself; remove them there.
        runAsUser: 65532
        fsGroup: 65532
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: notes
        image: busybox:1.37
        command: [sleep, 365d]
        workingDir: /data
        volumeMounts:
        - name: data
          mountPath: /data
        resources:
          limits:
            cpu: 100m
            memory: 32Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop: [ALL]
      volumes:
      - name: data
        persistentVolumeClaim:
          claimName: notes
