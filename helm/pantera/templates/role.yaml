{{- /* Nodes read the number of pods, and change the members to match. They also save the cluster key. Both objects are
kept, because a rollback to a chart without them would delete them while the nodes are leaving. */}}
{{- $name := include "pantera.name" . }}
{{- if include "pantera.followsScale" . }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-scale
  labels: {{- include "pantera.labels" . | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
rules:
  - {apiGroups: [apps], resources: [statefulsets/scale], resourceNames: [{{ $name }}], verbs: [get]}
  {{- with include "pantera.savedKeySecret" . }}
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{ . }}], verbs: [get, patch]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-scale
  labels: {{- include "pantera.labels" . | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-scale}
subjects:
  - {kind: ServiceAccount, name: {{ .Values.serviceAccount.name | default $name }}, namespace: {{ quote .Release.Namespace }}}
{{- end }}
