apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
labels:
  - pairs:
      app.kubernetes.io/name: kvmirror
resources:
  - state.yaml
  - deployment.yaml
configMapGenerator:
  - name: kvmirror
    files:
      - kvmirror.yaml
# kvmirror reloads a changed configuration. A hash suffix in the ConfigMap's name
# would restart the pod instead.
generatorOptions:
  disableNameSuffixHash: true
images:
  - name: kvmirror
    newName: localhost/kvmirror
    newTag: 1.1.0
