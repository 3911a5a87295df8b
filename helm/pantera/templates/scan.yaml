{{- /* Runs `pantera scan`. A scanner reads foreign bytes, so this pod never gets an administrator's password. */}}
{{- $scan := .Values.scan | default dict }}
{{- if $scan.schedule }}
{{- $words := concat (list "scan" "--tool" ($scan.tool | default "syft")) ($scan.arguments | default list) }}
{{- $secret := required "scan.existingSecret: name a secret with the token of an account that may scan" $scan.existingSecret }}
{{- $pod := include "pantera.commands" (list . (list $words) $secret) | fromYaml }}
{{- $container := first $pod.containers }}
{{- $_ := set $container "image" (required "scan.image: name an image that has both pantera and the scanner" $scan.image) }}
{{- $_ := set $container "resources" ($scan.resources | default dict) }}
{{- $folders := list (dict "name" "HOME" "value" "/scan") (dict "name" "TMPDIR" "value" "/scan") }}
{{- $_ := set $container "env" (concat $container.env $folders ($scan.env | default list)) }}
{{- $_ := set $container "volumeMounts" (append ($container.volumeMounts | default list) (dict "name" "scan" "mountPath" "/scan")) }}
{{- range $pod.volumes }}{{/* nor the server's private key */}}
{{- $_ := set .secret "items" (list (dict "key" "ca.crt" "path" "ca.crt")) }}
{{- end }}
{{- $volume := merge (dict "name" "scan") ($scan.volume | default (dict "emptyDir" dict)) }}
{{- $_ := set $pod "volumes" (append ($pod.volumes | default list) $volume) }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "pantera.name" . }}-scan
  labels: {{- include "pantera.labels" . | nindent 4 }}
spec:
  schedule: {{ $scan.schedule | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 0 # an image whose scan has failed stays due for the next run
      template:
        spec: {{- toYaml $pod | nindent 10 }}
{{- end }}
