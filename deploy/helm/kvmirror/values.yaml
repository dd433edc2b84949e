# kvmirror's own configuration file, as deploy/docs/settings.md describes it. The state file
# stands in the volume that `state` asks for.
config:
  state: /var/lib/kvmirror/state.db
  routes: []
  #  - name: app
  #    source: etcd://etcd-a:2379/app
  #    target: etcd://etcd-b:2379/app?user=mirror&password=file:/run/secrets/kvmirror/etcd

# The name of a ConfigMap with the key kvmirror.yaml, in place of `config`.
existingConfigMap: ""
# The name of a Secret. Its keys are files in /run/secrets/kvmirror.
existingSecret: ""

image:
  repository: localhost/kvmirror
  tag: "" # default: the version of the chart
  pullPolicy: IfNotPresent
imagePullSecrets: []

state:
  size: 1Gi
  storageClass: "" # default: that of the cluster
  existingClaim: ""

# Null for a platform that chooses users itself, such as OpenShift.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

resources:
  requests:
    cpu: 50m
    memory: 64Mi
  limits:
    memory: 384Mi

podMonitor:
  enabled: false
  labels: {}
  interval: 15s

extraArgs: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
podAnnotations: {}
podLabels: {}
nodeSelector: {}
affinity: {}
priorityClassName: ""
# After its node is lost, the pod moves after half a minute.
tolerations:
  - key: node.kubernetes.io/not-ready
    operator: Exists
    effect: NoExecute
    tolerationSeconds: 30
  - key: node.kubernetes.io/unreachable
    operator: Exists
    effect: NoExecute
    tolerationSeconds: 30
nameOverride: ""
fullnameOverride: ""
