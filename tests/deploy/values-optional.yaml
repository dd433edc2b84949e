# Values that take the optional branches of the chart.
global: {team: a}
existingSecret: passwords
image: {repository: example.org/kvmirror, tag: "7", pullPolicy: Always}
imagePullSecrets: [{name: pull}]
state: {size: 5Gi, storageClass: fast}
podMonitor: {enabled: true, labels: {release: prometheus}}
networkPolicy: {enabled: true}
extraArgs: [--log-level, debug]
extraEnv: [{name: TZ, value: UTC}]
extraVolumes:
  - {name: certs, secret: {secretName: certs}}
  - {name: files, persistentVolumeClaim: {claimName: kv-kvmirror}}
extraVolumeMounts: [{name: certs, mountPath: /etc/certs, readOnly: true}]
podAnnotations: {a: b}
podLabels: {c: d}
nodeSelector: {disk: ssd}
affinity:
  nodeAffinity:
    preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, preference: {}}]
priorityClassName: system-cluster-critical
tolerations: [{key: dedicated, operator: Exists}]
resources: {requests: {cpu: 200m}, limits: {memory: 1Gi}}
serviceAccount: {create: true, annotations: {example.org/role: mirror}}
prometheusRule: {enabled: true, labels: {release: prometheus}}
topologySpreadConstraints:
  - {topologyKey: zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway}
  - {topologyKey: rack, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {c: d}}}
initContainers:
  - name: fetch
    image: example.org/fetch:1
    resources: {requests: {cpu: 10m, memory: 16Mi}, limits: {memory: 16Mi}}
    securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
