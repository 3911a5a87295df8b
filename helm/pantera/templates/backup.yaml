{{- $name := include "pantera.name" . }}
{{- with .Values.backup }}
{{- if .schedule }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  labels: {{- include "pantera.labels" $ | nindent 4 }}
spec:
  schedule: {{ .schedule | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 0 # the cluster itself repeats a backup whose node dies
      template:
        spec:
          {{- include "pantera.commands" (list $ (list (list "backup" "create" .storage "--keep" (toString .keep))) (include "pantera.jobSecret" $)) | nindent 10 }}
{{- end }}
{{- end }}
