{{- /* Applies configuration.document. It is kept in a secret, in case somebody has written a password into it. */}}
{{- $name := include "pantera.name" . }}
{{- $configuration := .Values.configuration | default dict }}
{{- with $configuration.document }}
{{- $folder := "/etc/pantera/document" }}
{{- $words := list "config" "apply" "--file" $folder "--source" (printf "helm/%s" $.Release.Name) "--wait" "10m" }}
{{- if $configuration.prune }}{{ $words = append $words "--prune" }}{{ end }}
{{- if $configuration.adopt }}{{ $words = append $words "--adopt" }}{{ end }}
{{- if $configuration.takeOver }}{{ $words = append $words "--take-over" }}{{ end }}
{{- $pod := include "pantera.commands" (list $ (list $words) $configuration.existingSecret) | fromYaml }}
{{- $container := first $pod.containers }}
{{- $volume := dict "name" "document" "secret" (dict "secretName" (printf "%s-document" $name)) }}
{{- $_ := set $pod "volumes" (append ($pod.volumes | default list) $volume) }}
{{- $_ := set $container "volumeMounts" (append ($container.volumeMounts | default list) (dict "name" "document" "mountPath" $folder)) }}
{{- range $configuration.secrets }}
{{- $_ := set $container "envFrom" (append ($container.envFrom | default list) (dict "secretRef" (dict "name" .))) }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-document
  labels: {{- include "pantera.labels" $ | nindent 4 }}
data:
  document.yaml: {{ kindIs "string" . | ternary . (toYaml .) | b64enc | quote }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-apply
  labels: {{- include "pantera.labels" $ | nindent 4 }}
  # The job stays until the next one, because its log has the changes and the warnings.
  annotations: {helm.sh/hook: "post-install,post-upgrade,post-rollback", helm.sh/hook-delete-policy: before-hook-creation}
spec:
  backoffLimit: 5
  podFailurePolicy: # a mistake in the document and a wrong password do not go away
    rules: [{action: FailJob, onExitCodes: {operator: In, values: [2, 3]}}]
  template:
    spec: {{- toYaml $pod | nindent 6 }}
{{- end }}
