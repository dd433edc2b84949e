# Two pods on different nodes, without a state volume. The configuration must have `ha`:
# without it, both pods would write at once.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - disruptionbudget.yaml
patches:
  - path: deployment.yaml
  - patch: |-
      $patch: delete
      apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: kvmirror
