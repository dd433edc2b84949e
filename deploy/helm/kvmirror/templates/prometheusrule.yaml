{{- if (.Values.prometheusRule).enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "kvmirror.fullname" . }}
  labels:
    {{- include "kvmirror.labels" . | nindent 4 }}
    {{- with .Values.prometheusRule.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- .Files.Get "rules.yml" | required "the chart lacks its rules.yml" | trim | nindent 2 }}
{{- end }}
