# A starting point for your own overlay: one pod with a state volume.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: kvmirror
resources:
  - ../../base
  - namespace.yaml
components:
  - ../../components/monitoring
  - ../../components/network-policy
configMapGenerator:
  - name: kvmirror
    behavior: replace
    files:
      - kvmirror.yaml
images:
  - name: localhost/kvmirror
    newName: localhost/kvmirror
    newTag: 1.1.0
