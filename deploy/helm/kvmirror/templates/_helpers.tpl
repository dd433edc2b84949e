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
app.kubernetes.io/name: {{ default .Chart.Name .Values.nameOverride | quote }}
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end -}}

{{/* Merges a list of maps, any of which may be missing. Later ones win. */}}
{{- define "kvmirror.merge" -}}
{{- $merged := dict }}
{{- range compact . }}
{{- $merged = mergeOverwrite $merged (deepCopy .) }}
{{- end }}
{{- toYaml $merged }}
{{- end -}}

{{- define "kvmirror.ownLabels" -}}
{{ include "kvmirror.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end -}}

{{- define "kvmirror.labels" -}}
{{ include "kvmirror.merge" (list .Values.commonLabels (include "kvmirror.ownLabels" . | fromYaml)) }}
{{- end -}}

{{- define "kvmirror.podLabels" -}}
{{- $labels := include "kvmirror.labels" . | fromYaml }}
{{- $selector := include "kvmirror.selector" . | fromYaml }}
{{- include "kvmirror.merge" (list $labels .Values.podLabels $selector) }}
{{- end -}}

{{/*
The labels of the check's objects, from a list of maps. They lack the agent's selector,
so that `kubectl exec deploy/NAME` cannot pick a pod of the check.
*/}}
{{- define "kvmirror.checkLabels" -}}
{{- $labels := include "kvmirror.merge" . | fromYaml }}
{{- $labels = omit $labels "app.kubernetes.io/name" "app.kubernetes.io/instance" }}
{{- set $labels "app.kubernetes.io/component" "test" | toYaml }}
{{- end -}}

{{/* The check does not inherit a request for Istio's sidecar, with which it might never end. */}}
{{- define "kvmirror.checkPodLabels" -}}
{{- $labels := include "kvmirror.checkLabels" (list .Values.commonLabels .Values.podLabels) | fromYaml }}
{{- $labels = omit $labels "istio.io/rev" }}
{{- if eq (get $labels "sidecar.istio.io/inject" | toString) "true" }}
{{- $labels = omit $labels "sidecar.istio.io/inject" }}
{{- end }}
{{- $own := omit (default dict (.Values.check).podLabels) "app.kubernetes.io/instance" }}
{{- include "kvmirror.merge" (list $labels $own) }}
{{- end -}}

{{/*
Without these values, the pods would lose their probes and restrictions. They are missing
if they were set to null, or if `helm upgrade --reuse-values` has replaced values.yaml with
that of a chart that lacked them.
*/}}
{{- define "kvmirror.requireDefaults" -}}
{{- $missing := list }}
{{- if not .Values.securityContext }}
{{- $missing = append $missing "securityContext" }}
{{- end }}
{{- range $name := list "livenessProbe" "readinessProbe" "startupProbe" }}
{{- if not (hasKey (default dict (get $.Values $name)) "enabled") }}
{{- $missing = append $missing (printf "%s.enabled" $name) }}
{{- end }}
{{- end }}
{{- if $missing }}
{{- fail (printf "the values lack %s: upgrade with -f FILE instead of --reuse-values, and do not set these values to null" (join ", " $missing)) }}
{{- end }}
{{- end -}}

{{- define "kvmirror.probes" -}}
{{- range $name := list "livenessProbe" "readinessProbe" "startupProbe" }}
{{- $probe := get $.Values $name }}
{{- /* Kubernetes allows only one handler in a probe. */}}
{{- if or $probe.exec $probe.tcpSocket }}
{{- $probe = omit $probe "httpGet" }}
{{- end }}
{{- if $probe.enabled }}
{{ dict $name (omit $probe "enabled") | toYaml }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "kvmirror.image" -}}
{{- if .Values.image.digest -}}
{{ .Values.image.repository }}@{{ .Values.image.digest }}
{{- else -}}
{{ .Values.image.repository }}:{{ default .Chart.AppVersion .Values.image.tag }}
{{- end -}}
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
  {{- toYaml .Values.securityContext | nindent 2 }}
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

{{/* Not empty with `replicas: 0`. A missing value means 1, but `int` would make it 0. */}}
{{- define "kvmirror.stopped" -}}
{{ if eq (toString .Values.replicas) "0" }}true{{ end }}
{{- end -}}

{{/* Not empty if the Deployment in the cluster is set up for several pods. */}}
{{- define "kvmirror.wasSeveral" -}}
{{- $old := lookup "apps/v1" "Deployment" .Release.Namespace (include "kvmirror.fullname" .) }}
{{- if eq (dig "spec" "strategy" "type" "" $old) "RollingUpdate" }}true{{ end }}
{{- end -}}

{{/*
Not empty if the release is set up for several pods, which have no state volume. A stopped
release stays as it was. If that is unknown, as in `helm template`, it has the volume:
a tool that prunes would otherwise delete the claim.
*/}}
{{- define "kvmirror.several" -}}
{{- if include "kvmirror.stopped" . }}
{{- include "kvmirror.wasSeveral" . }}
{{- else if gt (int .Values.replicas) 1 }}true{{ end }}
{{- end -}}

{{/* Not empty if this configuration has `ha`. To a template, `ha: {}` is false. */}}
{{- define "kvmirror.hasHA" -}}
{{ if or (kindIs "map" .ha) (has (lower (toString .ha)) (list "true" "yes" "on")) }}true{{ end }}
{{- end -}}

{{/*
Without `ha`, several pods would write at once. And the ledger moves between the volume
and the target only if `ha` is on both before and after the number of pods changes.
It takes a running pod to move it, so `ha` must not be added to a stopped release. The
chart cannot see when it was added to an existingConfigMap.
*/}}
{{- define "kvmirror.requireHA" -}}
{{- $several := include "kvmirror.several" . }}
{{- $old := lookup "apps/v1" "Deployment" .Release.Namespace (include "kvmirror.fullname" .) }}
{{- $wasSeveral := include "kvmirror.wasSeveral" . }}
{{- $stopped := include "kvmirror.stopped" . }}
{{- $wasStopped := eq (dig "spec" "replicas" 1 $old | int) 0 }}
{{- $inUse := dig "data" "kvmirror.yaml" "" (lookup "v1" "ConfigMap" .Release.Namespace (include "kvmirror.configMap" .)) }}
{{- $missing := not (or .Values.existingConfigMap (include "kvmirror.hasHA" .Values.config)) }}
{{- $wasMissing := and $inUse (not (include "kvmirror.hasHA" (fromYaml $inUse))) }}
{{- $dropsVolume := and $several (not $wasSeveral) }}
{{- if and $several $missing (not $stopped) }}
{{- fail "more than one replica needs config.ha: true" }}
{{- else if and $wasSeveral $missing }}
{{- fail "to keep the ledger, first upgrade to one replica with config.ha, and then remove config.ha" }}
{{- else if and $stopped $wasMissing (not $missing) (not .Values.existingConfigMap) }}
{{- fail "config.ha cannot be added with replicas: 0, because a pod must move the ledger to the target: add it with replicas: 1" }}
{{- else if and $dropsVolume $wasStopped (or $wasMissing .Values.existingConfigMap) }}
{{- fail "this release was stopped with a state volume: to keep the ledger, first run one replica with `ha`, and then raise replicas" }}
{{- else if and $dropsVolume $wasMissing }}
{{- fail "the configuration in use has no `ha`: first add `ha: true`, and then raise replicas" }}
{{- end }}
{{- end -}}

{{/*
Not empty if the chart can see that no pod could create the file `config.state`. That is so
for a relative path that leads to no volume, because the image's working directory is `/`,
which is read-only. An absolute path may be on a volume that the chart does not know, and a
variable may lead anywhere.
*/}}
{{- define "kvmirror.stateIsReadOnly" -}}
{{- $state := toString (default "/" .Values.config.state) }}
{{- $isAbsolute := regexMatch `^(/|~/|\$\{)` $state }}
{{- $hasVariableFolder := contains "${" (dir $state) }}
{{- $isRootWritable := not (.Values.securityContext).readOnlyRootFilesystem }}
{{- $volumes := list "/var/lib/kvmirror" "/dev/shm" }}
{{- range .Values.extraVolumeMounts }}
{{- $volumes = append $volumes (toString .mountPath) }}
{{- end }}
{{- $isOnVolume := false }}
{{- range $volumes }}
{{- if hasPrefix (printf "%s/" (clean (printf "/%s" .))) (printf "%s/" (clean (printf "/%s" $state))) }}
{{- $isOnVolume = true }}
{{- end }}
{{- end }}
{{- if not (or $isAbsolute $hasVariableFolder $isRootWritable $isOnVolume) }}true{{ end }}
{{- end -}}

{{/*
`kvmirror check` accepts such a path, so the next pod would crash. The path does not matter
if `--state` replaces it, or if no pod runs. And if pods are running with it already, their
image may have a working directory of its own.
*/}}
{{- define "kvmirror.requireWritableState" -}}
{{- $isReplaced := regexMatch `"--st(a|at|ate)?["=]` (toJson .Values.extraArgs) }}
{{- if and (include "kvmirror.stateIsReadOnly" .) (not $isReplaced) (not (include "kvmirror.stopped" .)) }}
{{- $name := include "kvmirror.fullname" . }}
{{- $ready := dig "status" "readyReplicas" 0 (lookup "apps/v1" "Deployment" .Release.Namespace $name) }}
{{- $inUse := dig "data" "kvmirror.yaml" "" (lookup "v1" "ConfigMap" .Release.Namespace $name) | fromYaml }}
{{- $state := toString .Values.config.state }}
{{- if not (and $ready (eq (toString $inUse.state) $state)) }}
{{- fail (printf "config.state is %s, but a pod cannot write to its working directory: remove config.state, or name a file in /var/lib/kvmirror" $state) }}
{{- end }}
{{- end }}
{{- end -}}
