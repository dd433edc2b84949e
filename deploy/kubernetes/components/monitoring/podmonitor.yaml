# For the Prometheus operator. It needs no Service.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: kvmirror
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: kvmirror
    matchExpressions:
      - {key: app.kubernetes.io/managed-by, operator: NotIn, values: [Helm]}
  podMetricsEndpoints:
    - port: health
      path: /metrics
      interval: 15s
