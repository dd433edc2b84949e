# kvmirror's configuration file: see deploy/docs/reference/settings.md. The state file is on
# the volume that `state` below describes.
config:
  state: /var/lib/kvmirror/state.db
  # ha: true
  routes: []
  #  - name: app
  #    source: etcd://etcd-a:2379/app
  #    target: etcd://etcd-b:2379/app?user=mirror&password=file:/run/secrets/kvmirror/etcd

# We recommend 2, which needs `ha` in the configuration. The pods then run on different
# nodes without a state volume, and one takes over within seconds if the other is lost.
# 0 stops kvmirror, and keeps its state.
replicas: 1

# The name of a ConfigMap with the key kvmirror.yaml, to use instead of `config`.
existingConfigMap: ""
# The name of a Secret. Its keys are mounted as files in /run/secrets/kvmirror.
existingSecret: ""

# Run `kvmirror check` in a pod before each install and upgrade. Turn this off if that
# pod cannot work, for example because a sidecar provides the files with the passwords.
checkHook: true
# For the check's pods alone, for example to turn off an injected sidecar.
check:
  podLabels: {} # sidecar.istio.io/inject: "false"
  podAnnotations: {} # linkerd.io/inject: disabled

image:
  repository: localhost/kvmirror
  tag: "" # default: the chart's appVersion
  digest: "" # sha256:..., used instead of the tag
  pullPolicy: IfNotPresent
imagePullSecrets: []

# kvmirror itself needs no rights in Kubernetes, and no token.
serviceAccount:
  create: false
  name: "" # default: the Deployment's name with `create`, or else the namespace's default
  annotations: {} # only with `create`
  automount: false # mount the account's token in the pods

# The claim for the state file of a single replica. `helm uninstall` does not delete it.
state:
  size: 1Gi
  storageClass: "" # default: the cluster's default class
  existingClaim: ""

# Set this to null on a platform that assigns user IDs itself, such as OpenShift.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

# For the containers of the agent and of the check.
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]

# Each takes the fields of a Kubernetes probe. `exec` or `tcpSocket` replaces `httpGet`.
livenessProbe:
  enabled: true
  httpGet: {path: /livez, port: health}
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
readinessProbe:
  enabled: true
  httpGet: {path: /readyz, port: health}
  periodSeconds: 5
  failureThreshold: 2
startupProbe:
  enabled: false
  httpGet: {path: /livez, port: health}
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 30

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

# The alerts of deploy/prometheus/rules.yml. They cover all agents that a Prometheus
# scrapes, so enable them in only one release.
prometheusRule:
  enabled: false
  labels: {}

# Allows only the metrics port in, and only DNS and the stores' ports out.
networkPolicy:
  enabled: false
  metricsNamespace: monitoring # where Prometheus runs
  storePorts: [2181, 2281, 2379, 8500, 8501]

extraArgs: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
# More containers for the agent's pod, such as git-sync: see deploy/docs/reference/git.md.
extraContainers: []
# These also run in the pods of `kvmirror check`, so they can fetch passwords.
initContainers: []
commonLabels: {} # for every object and pod
deploymentAnnotations: {}
podAnnotations: {} # for the agent's pods
podLabels: {} # for the pods of the agent and of the check
nodeSelector: {}
affinity: {}
# Replaces the rule that spreads several replicas over the nodes. A constraint without
# a labelSelector gets one for the pods of this release.
topologySpreadConstraints: []
priorityClassName: ""
# Evict the pod 30 s after its node is marked as lost, not after the default 300 s.
# Recovery takes longer than that: see deploy/docs/reference/deployments.md.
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
