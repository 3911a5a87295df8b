{{- /* Before pods come or go, the cluster adjusts its members: a majority of the old number may be missing later. */}}
{{- $name := include "pantera.name" . }}
{{- $old := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if and $old (ne (int $old.spec.replicas) (int .Values.replicas)) }}
{{- /* The job talks to the old pods, so it needs their token. Pods of an older chart have none. */}}
{{- $secret := "" }}
{{- range (first $old.spec.template.spec.containers).env }}
{{- if eq .name "PANTERA_NODE_MAINTENANCE_TOKEN" }}{{ $secret = .valueFrom.secretKeyRef.name }}{{ end }}
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-resize
  labels: {{- include "pantera.labels" . | nindent 4 }}
  annotations: {helm.sh/hook: pre-upgrade, helm.sh/hook-delete-policy: "before-hook-creation,hook-succeeded"}
spec:
  backoffLimit: 5
  template:
    spec:
      {{- include "pantera.commands" (list . (list (list "cluster" "resize" (toString .Values.replicas) (include "pantera.peer" .))) $secret) | nindent 6 }}
{{- end }}
