# The Kustomize base. It contains gc-daemon as a Deployment, with its permissions. Your overlay must name the image:
#
#   images:
#   - {name: gc-daemon, newName: REGISTRY/gc-daemon, newTag: VERSION}
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- deployment.yaml
