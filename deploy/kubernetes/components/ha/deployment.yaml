apiVersion: apps/v1
kind: Deployment
metadata:
  name: kvmirror
spec:
  replicas: 2
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  template:
    spec:
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          # A node that the pods cannot run on does not count as an empty one.
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: kvmirror
          # Counts only the pods of one revision of this Deployment.
          matchLabelKeys: [pod-template-hash]
      volumes:
        - name: state
          persistentVolumeClaim: null
          emptyDir: {}
