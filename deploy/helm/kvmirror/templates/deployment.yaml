{{- include "kvmirror.requireDefaults" . }}
{{- include "kvmirror.requireHA" . }}
{{- $several := include "kvmirror.several" . -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "kvmirror.fullname" . | quote }}
  labels:
    {{- include "kvmirror.labels" . | nindent 4 }}
  {{- with .Values.deploymentAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- if $several }}
  replicas: {{ .Values.replicas }}
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  {{- else }}
  # Only one process may write the state file, so the old pod must stop first.
  replicas: {{ if include "kvmirror.stopped" . }}0{{ else }}1{{ end }}
  strategy:
    type: Recreate
  {{- end }}
  selector:
    matchLabels:
      {{- include "kvmirror.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "kvmirror.podLabels" . | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "kvmirror.pod" . | nindent 6 }}
      {{- with include "kvmirror.account" . }}
      serviceAccountName: {{ quote . }}
      # Kubernetes fills in each of these fields from the other. Unless Helm removes both,
      # the pods keep asking for an account that a rollback has deleted.
      serviceAccount: {{ quote . }}
      {{- end }}
      terminationGracePeriodSeconds: 30
      {{- with .Values.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- if .Values.topologySpreadConstraints }}
      {{- $ownPods := dict "matchLabels" (include "kvmirror.selector" . | fromYaml) }}
      topologySpreadConstraints:
        {{- range .Values.topologySpreadConstraints }}
        - {{ ternary . (set (deepCopy .) "labelSelector" $ownPods) (hasKey . "labelSelector") | toJson }}
        {{- end }}
      {{- else if $several }}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          # A node that the pods cannot run on does not count as an empty one.
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: {{ default .Chart.Name .Values.nameOverride | quote }}
          # Counts only the pods of one revision of this Deployment.
          matchLabelKeys: [pod-template-hash]
      {{- end }}
      containers:
        - name: kvmirror
          {{- include "kvmirror.container" . | nindent 10 }}
          # The addresses are set here so that the configuration cannot break the probes.
          args:
            - run
            - -c
            - /etc/kvmirror/kvmirror.yaml
            - --watch
            - --health-listen
            - "[::]:24080"
            - --admin-listen
            - 127.0.0.1:24081
            {{- with .Values.extraArgs }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - name: health
              containerPort: 24080
          {{- include "kvmirror.probes" . | trim | nindent 10 }}
        {{- with .Values.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        - name: config
          configMap:
            name: {{ include "kvmirror.configMap" . | quote }}
        {{- with .Values.existingSecret }}
        - name: secrets
          secret:
            secretName: {{ . | quote }}
            defaultMode: 0440
        {{- end }}
        - name: state
          {{- if $several }}
          emptyDir: {}
          {{- else }}
          persistentVolumeClaim:
            claimName: {{ default (include "kvmirror.fullname" .) .Values.state.existingClaim | quote }}
          {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
