{{- if not .Values.existingConfigMap }}
{{- if not .Values.config.routes }}
{{- fail "config.routes is empty: define at least one route, or set existingConfigMap" }}
{{- end }}
{{- include "kvmirror.requireWritableState" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "kvmirror.fullname" . | quote }}
  labels:
    {{- include "kvmirror.labels" . | nindent 4 }}
data:
  kvmirror.yaml: |
    {{- toYaml .Values.config | nindent 4 }}
{{- end }}
