apiVersion: v1
kind: Namespace
metadata:
  name: kvmirror
  labels:
    pod-security.kubernetes.io/enforce: restricted
