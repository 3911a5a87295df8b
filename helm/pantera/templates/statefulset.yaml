{{- $name := include "pantera.name" . }}
{{- $scheme := empty .Values.tls.existingSecret | ternary "HTTP" "HTTPS" }}
{{- $usesKubernetes := or (include "pantera.followsScale" .) (include "pantera.hosts" .) }}
{{- $clusterKey := (.Values.clusterKey).existingSecret }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "pantera.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.replicas }}
  ordinals: {start: {{ include "pantera.firstId" . }}} # node N is pod N
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "pantera.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "pantera.selector" . | nindent 8 }}
        {{- with include "pantera.podLabels" . }}{{ . | nindent 8 }}{{ end }}
      annotations:
        pantera/settings: {{ include "pantera.settings" . | sha256sum | trunc 16 | quote }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      serviceAccountName: {{ .Values.serviceAccount.name | default $name }}
      automountServiceAccountToken: false
      # Variables for services would begin with PANTERA_ too, and panterad would refuse them.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 100 # up to 40 of them while the cluster shrinks
      {{- if .Values.tls.existingSecret }}
      # For PANTERA_URL: the certificate is only valid for the name of the service.
      hostAliases: [{ip: 127.0.0.1, hostnames: [{{ $name }}.{{ .Release.Namespace }}.svc]}]
      {{- end }}
      securityContext: {{ include "pantera.podSecurity" . }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets: [{{ range . }}{name: {{ . }}}, {{ end }}]
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{ toJson . }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{ toJson . }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity: {{ toJson . }}
      {{- end }}
      topologySpreadConstraints:
        {{- range $key, $when := dict "kubernetes.io/hostname" .Values.spread "topology.kubernetes.io/zone" "ScheduleAnyway" }}
        - maxSkew: 1
          topologyKey: {{ $key }}
          whenUnsatisfiable: {{ $when }}
          labelSelector:
            matchLabels: {{- include "pantera.selector" $ | nindent 14 }}
        {{- end }}
      containers:
        - name: pantera
          image: {{ include "pantera.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [-f, /etc/pantera/pantera.yml]
          env:
            - name: PANTERA_CLUSTER_ID
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
            # The first start creates this administrator; `kubectl exec POD -- pantera ...` signs in as it.
            {{- include "pantera.account" . | nindent 12 }}
            # The command asks this pod's node, because the service leads nowhere while no pod is ready.
            - name: PANTERA_URL
              value: {{ empty .Values.tls.existingSecret | ternary "http://127.0.0.1:8086" (include "pantera.url" .) }}
            {{- if include "pantera.followsScale" . }}
            - name: PANTERA_NODE_SCALE_URL
              value: https://kubernetes.default.svc/apis/apps/v1/namespaces/{{ .Release.Namespace }}/statefulsets/{{ $name }}/scale
            - {name: PANTERA_NODE_SCALE_ACCOUNT, value: /etc/pantera/kubernetes}
            - {name: PANTERA_NODE_SCALE_PEER, value: {{ include "pantera.peer" . | quote }}}
            {{- end }}
            {{- with include "pantera.jobSecret" . }}
            - name: PANTERA_NODE_MAINTENANCE_TOKEN
              valueFrom: {secretKeyRef: {name: {{ . }}, key: token}}
            {{- end }}
            {{- if (.Values.upgrade).hold }}
            - {name: PANTERA_NODE_UPGRADE_HOLD, value: "true"}
            {{- end }}
            {{- with include "pantera.backupVariables" . | trim }}{{ . | nindent 12 }}{{ end }}
            {{- with include "pantera.savedKeySecret" . }}
            - name: PANTERA_NODE_KEY_SECRET_URL
              value: https://kubernetes.default.svc/api/v1/namespaces/{{ $.Release.Namespace }}/secrets/{{ . }}
            {{- end }}
            {{- if $clusterKey }}
            - {name: PANTERA_SECRETS_KEY_FILE, value: /etc/pantera/keys/cluster.key}
            {{- end }}
            {{- with $secret := include "pantera.keySecret" . }}
            {{- range eq $.Values.storage.type "azure" | ternary (list "accountKey") (list "accessKeyId" "secretAccessKey") }}
            - name: PANTERA_STORAGE_CREDENTIALS_{{ upper . }}
              valueFrom: {secretKeyRef: {name: {{ $secret }}, key: {{ . }}}}
            {{- end }}
            {{- end }}
            {{- with .Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: repositories, containerPort: 8080}
            - {name: api, containerPort: 8086}
            - {name: metrics, containerPort: 8087}
            - {name: nodes, containerPort: 7070}
            {{- if include "pantera.hosts" . }}
            - {name: denia, containerPort: 8088}
            {{- end }}
          # Until every proxy knows that the pod is going, it answers new connections.
          lifecycle: {preStop: {sleep: {seconds: 5}}}
          startupProbe:
            httpGet: {path: /.health, port: repositories, scheme: {{ $scheme }}}
            periodSeconds: 1
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /.health, port: repositories, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /.ready, port: repositories, scheme: {{ $scheme }}}
            periodSeconds: 1
            timeoutSeconds: 2
            failureThreshold: 2
          securityContext: {{ include "pantera.containerSecurity" . }}
          resources: {{ include "pantera.resources" . }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/pantera}
            - {name: configuration, mountPath: /etc/pantera/pantera.yml, subPath: pantera.yml}
            - {name: nodes, mountPath: /etc/pantera/nodes}
            - {name: tmp, mountPath: /tmp}
            {{- if $usesKubernetes }}
            - {name: kubernetes-account, mountPath: /etc/pantera/kubernetes}
            {{- end }}
            {{- if $clusterKey }}
            - {name: cluster-key, mountPath: /etc/pantera/keys} # without subPath, so that a new key arrives
            {{- end }}
            {{- if .Values.tls.existingSecret }}
            - {name: tls, mountPath: /etc/pantera/tls}
            {{- end }}
            {{- if .Values.storage.existingClaim }}
            - {name: artifacts, mountPath: /var/lib/pantera-artifacts}
            {{- end }}
            {{- with .Values.volumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: configuration
          configMap: {name: {{ $name }}}
        - name: nodes
          secret: {secretName: {{ include "pantera.certificateSecret" . }}, defaultMode: {{ include "pantera.secretMode" $ }}}
        - name: tmp
          emptyDir: {}
        {{- if $usesKubernetes }}
        - name: kubernetes-account
          projected:
            sources: [{serviceAccountToken: {path: token}}, {configMap: {name: kube-root-ca.crt}}]
        {{- end }}
        {{- with $clusterKey }}
        - name: cluster-key
          secret:
            secretName: {{ . }}
            items: [{key: cluster.key, path: cluster.key}]
            defaultMode: {{ include "pantera.secretMode" $ }}
        {{- end }}
        {{- with .Values.tls.existingSecret }}
        - name: tls
          secret: {secretName: {{ . }}, defaultMode: {{ include "pantera.secretMode" $ }}}
        {{- end }}
        {{- with .Values.storage.existingClaim }}
        - name: artifacts
          persistentVolumeClaim: {claimName: {{ . }}}
        {{- end }}
        {{- with .Values.volumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.persistence.size }}}}
