{{- define "kvmirror.fullname" -}}
{{- if .Values.fullnameOverride -}}
{{- .Values.fullnameOverride | trunc 63 | trimSuffix "-" -}}
{{- else -}}
{{- $name := default .Chart.Name .Values.nameOverride -}}
{{- if contains $name .Release.Name -}}
{{- .Release.Name | trunc 63 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" .Release.Name $name | trunc 63 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "kvmirror.selector" -}}
app.kubernetes.io/name: {{ default .Chart.Name .Values.nameOverride }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{- define "kvmirror.labels" -}}
{{ include "kvmirror.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end -}}

{{- define "kvmirror.image" -}}
{{- if .Values.image.digest -}}
{{ .Values.image.repository }}@{{ .Values.image.digest }}
{{- else -}}
{{ .Values.image.repository }}:{{ default .Chart.AppVersion .Values.image.tag }}
{{- end -}}
{{- end -}}

{{/* Up to version 0.5, the agent does not start with [::] on a kernel without IPv6. */}}
{{- define "kvmirror.healthAddress" -}}
{{- $old := regexMatch `^v?0\.[0-5]\b` (toString .Values.image.tag) -}}
{{ ternary "0.0.0.0" "[::]" $old }}:24080
{{- end -}}

{{- define "kvmirror.configMap" -}}
{{ default (include "kvmirror.fullname" .) .Values.existingConfigMap }}
{{- end -}}

{{/* The agent's service account. Empty for the namespace's default. */}}
{{- define "kvmirror.account" -}}
{{- if (.Values.serviceAccount).name -}}
{{ .Values.serviceAccount.name }}
{{- else if (.Values.serviceAccount).create -}}
{{ include "kvmirror.fullname" . }}
{{- end -}}
{{- end -}}

{{/* Not empty if the release has yet to create that account, or to annotate it. */}}
{{- define "kvmirror.accountPending" -}}
{{- if (.Values.serviceAccount).create }}
{{- $found := lookup "v1" "ServiceAccount" .Release.Namespace (include "kvmirror.account" .) }}
{{- if not $found }}true{{ end }}
{{- range $key, $value := .Values.serviceAccount.annotations }}
{{- if ne $value (dig "metadata" "annotations" $key "" $found) }}true{{ end }}
{{- end }}
{{- end }}
{{- end -}}

{{/* The settings that the agent's pod shares with the pods that run `check`. */}}
{{- define "kvmirror.pod" -}}
automountServiceAccountToken: {{ default false (.Values.serviceAccount).automount }}
{{- with .Values.podSecurityContext }}
securityContext:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- range $key := list "imagePullSecrets" "priorityClassName" "nodeSelector" "tolerations" "initContainers" }}
{{- with get $.Values $key }}
{{ dict $key . | toYaml }}
{{- end }}
{{- end }}
{{- end -}}

{{/* The same for their containers. */}}
{{- define "kvmirror.container" -}}
image: {{ include "kvmirror.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- with .Values.extraEnv }}
env:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.resources }}
resources:
  {{- toYaml . | nindent 2 }}
{{- end }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
volumeMounts:
  - name: config
    mountPath: /etc/kvmirror
    readOnly: true
  {{- if .Values.existingSecret }}
  - name: secrets
    mountPath: /run/secrets/kvmirror
    readOnly: true
  {{- end }}
  - name: state
    mountPath: /var/lib/kvmirror
  {{- with .Values.extraVolumeMounts }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end -}}

{{/* Not empty if there are several pods, which have no state volume. */}}
{{- define "kvmirror.several" -}}
{{ if gt (int .Values.replicas) 1 }}true{{ end }}
{{- end -}}

{{/* Not empty if this configuration has `ha`. To a template, `ha: {}` is false. */}}
{{- define "kvmirror.hasHA" -}}
{{ if or (kindIs "map" .ha) (has (lower (toString .ha)) (list "true" "yes" "on")) }}true{{ end }}
{{- end -}}

{{/*
Without `ha`, several pods would write at once. And the ledger moves between the volume
and the target only if `ha` is on both before and after the number of pods changes.
*/}}
{{- define "kvmirror.requireHA" -}}
{{- $several := include "kvmirror.several" . }}
{{- $old := lookup "apps/v1" "Deployment" .Release.Namespace (include "kvmirror.fullname" .) }}
{{- $wasSeveral := eq (dig "spec" "strategy" "type" "" $old) "RollingUpdate" }}
{{- $inUse := dig "data" "kvmirror.yaml" "" (lookup "v1" "ConfigMap" .Release.Namespace (include "kvmirror.configMap" .)) }}
{{- $missing := not (or .Values.existingConfigMap (include "kvmirror.hasHA" .Values.config)) }}
{{- if and $several $missing }}
{{- fail "more than one replica needs config.ha, such as {ttl: 15s}" }}
{{- else if and $wasSeveral $missing }}
{{- fail "to keep the ledger, first upgrade to one replica with config.ha, and then remove config.ha" }}
{{- else if and $several (not $wasSeveral) $inUse (not (include "kvmirror.hasHA" (fromYaml $inUse))) }}
{{- fail "the configuration in use has no `ha`: first add it, such as {ttl: 15s}, and then raise replicas" }}
{{- end }}
{{- end -}}
