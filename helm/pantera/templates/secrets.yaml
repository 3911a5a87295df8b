{{- /* Generated secrets outlive `helm uninstall`, as the volumes do. */}}
{{- $name := include "pantera.name" . }}
{{- if not .Values.admin.existingSecret }}
{{- $old := lookup "v1" "Secret" .Release.Namespace (printf "%s-admin" $name) }}
apiVersion: v1
kind: Secret
type: kubernetes.io/basic-auth
metadata:
  name: {{ $name }}-admin
  labels: {{- include "pantera.labels" . | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
{{- if not .Values.admin.password }}
{{ include "pantera.immutableIfRendered" . }}
{{- end }}
data:
  username: {{ .Values.admin.username | b64enc }}
  password: {{ .Values.admin.password | default (dig "data" "password" "" $old | b64dec) | default (randAlphaNum 24) | b64enc }}
{{- end }}
{{- if and (include "pantera.jobSecret" .) (not (.Values.jobs).existingSecret) }}
{{- $old := lookup "v1" "Secret" .Release.Namespace (printf "%s-jobs" $name) }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-jobs
  labels: {{- include "pantera.labels" . | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
{{ include "pantera.immutableIfRendered" . }}
data:
  token: {{ dig "data" "token" "" $old | default (randAlphaNum 48 | b64enc) }}
{{- end }}
{{- with include "pantera.savedKeySecret" . }}
{{- /* The nodes fill it. Without `data`, it is the same in every rendering, and applying it leaves their keys alone. */}}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ . }}
  labels: {{- include "pantera.labels" $ | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
{{- end }}
{{- if and (include "pantera.keySecret" .) (not .Values.storage.existingSecret) }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "pantera.keySecret" . }}
  labels: {{- include "pantera.labels" . | nindent 4 }}
data:
  {{- if eq .Values.storage.type "azure" }}
  accountKey: {{ .Values.storage.accountKey | b64enc }}
  {{- else }}
  accessKeyId: {{ .Values.storage.accessKeyId | b64enc }}
  secretAccessKey: {{ required "storage.secretAccessKey: the access key needs its secret" .Values.storage.secretAccessKey | b64enc }}
  {{- end }}
{{- end }}
