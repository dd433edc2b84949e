apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: kvmirror
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: kvmirror
    matchExpressions:
      - {key: app.kubernetes.io/managed-by, operator: NotIn, values: [Helm]}
