apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "agent.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{ include "agent.labels" . }}
spec:
  replicas: 1
  strategy: {type: Recreate} # Two agents would overwrite each other's reports.
  selector:
    matchLabels: {{ include "agent.labels" . }}
  template:
    metadata:
      labels: {{ include "agent.labels" . }}
    spec:
      serviceAccountName: {{ include "agent.name" . }}
      enableServiceLinks: false
      securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
      imagePullSecrets: [{{ range .Values.image.pullSecrets }}{name: {{ quote . }}}, {{ end }}]
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      containers:
        - name: agent
          image: {{ include "agent.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/usr/bin/pantera, agent]
          args:
            - {{ printf "--url=%s" (required "Set url to the address of Pantera's management API" .Values.url) | quote }}
            - {{ printf "--name=%s" (required "Set clusterName to a name for this cluster" .Values.clusterName) | quote }}
            - --interval={{ .Values.interval }}
            {{- if .Values.caSecret }}
            - --ca=/etc/pantera/ca/ca.crt
            {{- end }}
          env:
            - name: PANTERA_TOKEN
              valueFrom: {secretKeyRef: {name: {{ quote .Values.tokenSecret }}, key: token}}
            {{- range .Values.env }}
            - {{ toJson . }}
            {{- end }}
          resources: {{ toJson .Values.resources }}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
      {{- with .Values.caSecret }}
          volumeMounts: [{name: ca, mountPath: /etc/pantera/ca, readOnly: true}]
      volumes: [{name: ca, secret: {secretName: {{ quote . }}, items: [{key: ca.crt, path: ca.crt}]}}]
      {{- end }}
