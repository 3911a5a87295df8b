{{- $peers := list }}
{{- range $i := until (int .Values.replicas) }}
{{- $peers = append $peers (dict "id" (add1 $i) "address" (include "pantera.peer" $ | replace "{id}" (add1 $i | toString))) }}
{{- end }}
{{- $cluster := dict "peers" $peers }}
{{- /* With `advertise`, the further pods of `kubectl scale` can start. They must not join a single node: its storage may
be its own, and since it knows no peers, it would found a second cluster after losing its volume. */}}
{{- if gt (len $peers) 1 }}
{{- $_ := set $cluster "advertise" (include "pantera.peer" . | replace "{id}" "${PANTERA_CLUSTER_ID}") }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "pantera.name" . }}
  labels: {{- include "pantera.labels" . | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep} # tells the next installation how many members the volumes have
data:
  pantera.yml: |
    {{- dict "meta" (mustMerge (include "pantera.settings" . | fromYaml) (dict "cluster" $cluster)) | toYaml | nindent 4 }}
