{{- $name := include "pantera.name" . }}
{{- $steps := list
  (list "cluster" "status")
  (list "repo" "create" "helm-test" "file")
  (list "import" "/usr/share/doc/pantera" "helm-test")
  (list "search" "repo:helm-test")
  (list "repo" "delete" "helm-test") }}
{{- /* The jobs' token may not touch repositories. */}}
{{- $secret := "" }}
{{- if not (dig "roundTrip" true (.Values.test | default dict)) }}
{{- $steps = list (first $steps) }}
{{- $secret = include "pantera.jobSecret" . }}
{{- end }}
# One step after the other, each through the service and therefore on any node.
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-test
  annotations: {helm.sh/hook: test, helm.sh/hook-delete-policy: "before-hook-creation,hook-succeeded"}
spec:
  {{- include "pantera.commands" (list . $steps $secret) | nindent 2 }}
