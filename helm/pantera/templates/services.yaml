{{- $name := include "pantera.name" . }}
{{- $protocol := empty .Values.tls.existingSecret | ternary "" ", appProtocol: https" }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "pantera.labels" . | nindent 4 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  ipFamilyPolicy: PreferDualStack
  selector: {{- include "pantera.selector" . | nindent 4 }}
  ports:
    - {name: repositories, port: 8080, targetPort: repositories{{ $protocol }}}
    - {name: api, port: 8086, targetPort: api{{ $protocol }}}
    {{- if include "pantera.hosts" . }}
    - {name: denia, port: 8088, targetPort: denia{{ $protocol }}}
    {{- end }}
---
# The nodes' own names. They must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels:
    {{- include "pantera.labels" . | nindent 4 }}
    pantera/service: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  ipFamilyPolicy: PreferDualStack
  selector: {{- include "pantera.selector" . | nindent 4 }}
  ports:
    - {name: nodes, port: 7070, targetPort: nodes}
    - {name: metrics, port: 8087, targetPort: metrics}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "pantera.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "pantera.selector" . | nindent 6 }}
{{- if not .Values.serviceAccount.name }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{- include "pantera.labels" . | nindent 4 }}
  annotations: {{ toJson .Values.serviceAccount.annotations }}
automountServiceAccountToken: false
{{- end }}
