{{- /*
This must not be a hook. Helm would leave it behind at an uninstall, and recreate it at
each upgrade, which invalidates the tokens of running pods.
*/}}
{{- if (.Values.serviceAccount).create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "kvmirror.account" . | quote }}
  labels:
    {{- include "kvmirror.labels" . | nindent 4 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: {{ default false .Values.serviceAccount.automount }}
{{- end }}
