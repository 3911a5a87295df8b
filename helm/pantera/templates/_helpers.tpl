{{- /* Name of everything that belongs to this release. */ -}}
{{- define "pantera.name" -}}
{{- if .Values.fullnameOverride }}{{ .Values.fullnameOverride }}
{{- else if contains .Chart.Name .Release.Name }}{{ .Release.Name | trunc 40 | trimSuffix "-" }}{{ else }}{{ printf "%s-%s" .Release.Name .Chart.Name | trunc 40 | trimSuffix "-" }}{{ end }}
{{- end -}}

{{- define "pantera.selector" -}}
app.kubernetes.io/name: pantera
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{- define "pantera.labels" -}}
{{ include "pantera.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end -}}

{{- define "pantera.image" -}}
{{ .Values.image.repository }}{{ with .Values.image.digest }}@{{ . }}{{ else }}:{{ .Values.image.tag | default .Chart.AppVersion }}{{ end }}
{{- end -}}

{{- define "pantera.adminSecret" -}}
{{ .Values.admin.existingSecret | default (printf "%s-admin" (include "pantera.name" .)) }}
{{- end -}}

{{- /* The secret with the jobs' token. Empty: jobs have no token. A release that brings all other secrets may be rendered
by a tool that cannot look the old token up, and that would make a new one each time. */ -}}
{{- define "pantera.jobSecret" -}}
{{- if (.Values.jobs).existingSecret }}{{ .Values.jobs.existingSecret }}
{{- else if or (not .Values.admin.existingSecret) (eq .Values.certificates.source "generated") }}{{ include "pantera.name" . }}-jobs
{{- end }}
{{- end -}}

{{- /* For a secret with random content. A tool that only renders the chart cannot look the old content up, and would
replace it each time, so Kubernetes must refuse that. Helm itself may always list secrets, and gets an empty
list even before --create-namespace. */ -}}
{{- define "pantera.immutableIfRendered" -}}
{{- if not (lookup "v1" "Secret" .Release.Namespace "") }}immutable: true{{ end }}
{{- end -}}

{{- /* Not empty if nodes read the number of pods from Kubernetes. --reuse-values leaves the value out. */ -}}
{{- define "pantera.followsScale" -}}
{{ if and (ne (toString .Values.followScale) "false") (not (.Values.remote).home) }}true{{ end }}
{{- end -}}

{{- /* The secret in which the nodes save the cluster key. Empty: the operator provides the key, or allows no Role. */ -}}
{{- define "pantera.savedKeySecret" -}}
{{ if and (include "pantera.followsScale" .) (not (.Values.clusterKey).existingSecret) }}{{ include "pantera.name" . }}-cluster-key{{ end }}
{{- end -}}

{{- /* The variables for backups. --reuse-values from 0.8.0 brings the defaults of its CronJob. */ -}}
{{- define "pantera.backupVariables" -}}
{{- $b := .Values.backup | default dict }}
{{- if or $b.schedule (ne ($b.storage | default "backups") "backups") (ne (int ($b.keep | default 14)) 14) }}
{{- fail (printf "backup.schedule, backup.storage and backup.keep have been replaced, because Pantera now schedules its own backups. Remove them from your values (with --reuse-values, set them to null), and set backup.to=%s. After the upgrade, run `pantera settings set backup interval=1d keep=%d`, with your own interval" ($b.storage | default "backups") (int ($b.keep | default 14))) }}
{{- end }}
{{- if and $b.to $b.continuousStorage (ne (toString $b.to) (toString $b.continuousStorage)) }}
{{- fail "backup.continuousStorage: backup.to also receives the continuous backup, so remove this value" }}
{{- end }}
{{- range $name, $value := dict "TO" $b.to "PERIOD" $b.period "STORAGE" $b.continuousStorage }}
{{- with $value }}
- {name: PANTERA_BACKUP_{{ $name }}, value: {{ quote . }}}
{{- end }}
{{- end }}
{{- end -}}

{{- /* Not empty if hosting is on. --reuse-values leaves the value out. */ -}}
{{- define "pantera.hosts" -}}
{{ if (.Values.hosting).projects }}true{{ end }}
{{- end -}}

{{- /* meta.hosting of pantera.yml */ -}}
{{- define "pantera.hosting" -}}
{{- $h := .Values.hosting }}
{{- if not (or $h.registryUrl .Values.ingress.host .Values.httpRoute.host .Values.settings.base_url) }}
{{- fail "hosting.registryUrl: set the address at which kubelets pull images from Pantera, or set ingress.host" }}
{{- end }}
projects: [{{ range $project, $namespace := $h.projects }}{{ printf "%s=%s" $project $namespace | quote }}, {{ end }}]
domains: [{{ range $project, $domains := $h.domains }}{{ range $domains }}{{ printf "%s=%s" $project . | quote }}, {{ end }}{{ end }}]
build_namespace: {{ required "hosting.buildNamespace: name a namespace for builds" $h.buildNamespace | quote }}
api_url: {{ include "pantera.url" . | trimSuffix ":8086" }}:8088
account_folder: /etc/pantera/kubernetes
console: {{ $h.console | default false }}
{{- $optional := dict "registry_url" $h.registryUrl "builder_image" $h.builderImage "ingress_class" $h.ingressClass "certificate_issuer" $h.certificateIssuer }}
{{- with ($h.accessLog).namespace }}
{{- $optional = merge $optional (dict "access_log_namespace" . "access_log_selector" $h.accessLog.selector) }}
{{- end }}
{{- range $key, $value := $optional }}
{{- with $value }}
{{ $key }}: {{ quote . }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "pantera.certificateSecret" -}}
{{- if eq .Values.certificates.source "existing" }}{{ required "certificates.existingSecret: name the secret, because certificates.source is 'existing'" .Values.certificates.existingSecret }}{{ else }}{{ include "pantera.name" . }}-nodes{{ end }}
{{- end -}}

{{- /* Names that a certificate needs to serve every node that the chart can start. */ -}}
{{- define "pantera.nodeNames" -}}
{{- $names := list }}
{{- range $i := until 5 }}
{{- $names = append $names (printf "pantera-node-%d" (add (include "pantera.firstId" $) $i)) }}
{{- end }}
{{- toJson $names }}
{{- end -}}

{{- define "pantera.firstId" -}}
{{ if (.Values.remote).home }}{{ .Values.remote.firstId | default 101 }}{{ else }}1{{ end }}
{{- end -}}

{{- /* Whether the storage uses a key, and the secret that has it. */ -}}
{{- define "pantera.keySecret" -}}
{{- $s := .Values.storage }}
{{- with get (dict "s3" "accessKeyId" "azure" "accountKey") $s.type }}
{{- $s.existingSecret | default (empty (get $s .) | ternary "" (printf "%s-%s" (include "pantera.name" $) $s.type)) }}
{{- end }}
{{- end -}}

{{- /* Labels of the nodes' pods besides the selector. Azure's webhook gives a token only to pods with its label. */ -}}
{{- define "pantera.podLabels" -}}
{{- $labels := deepCopy (.Values.podLabels | default dict) }}
{{- if and (eq .Values.storage.type "azure") (not (include "pantera.keySecret" .)) }}
{{- $_ := set $labels "azure.workload.identity/use" "true" }}
{{- end }}
{{- with $labels }}{{ toYaml . }}{{ end }}
{{- end -}}

{{- /* Address of node {id} for the other nodes. */ -}}
{{- define "pantera.peer" -}}
{{- $name := include "pantera.name" . }}
{{- .Values.nodeAddress | default (printf "%s-{id}.%s-nodes.%s.svc:7070" $name $name .Release.Namespace) }}
{{- end -}}

{{- /* Fails if one of these values is set, because it would have no effect. Arguments: .Values.storage and the names. */ -}}
{{- define "pantera.rejectStorageValues" -}}
{{- $s := first . }}
{{- range rest . }}
{{- if and (get $s .) (ne (toString (get $s .)) "builtin") }}{{ fail (printf "storage.%s: the type '%s' does not use this value; remove it, or change storage.type" . $s.type) }}{{ end }}
{{- end }}
{{- end -}}

{{- /* meta.storage of pantera.yml */ -}}
{{- define "pantera.storage" -}}
{{- $s := .Values.storage }}
{{- if ne $s.type "fs" }}
{{- with $s.endpoint }}
endpoint: {{ . | quote }}
{{- end }}
{{- with $s.prefix }}
prefix: {{ . | quote }}
{{- end }}
{{- end }}
{{- if eq $s.type "s3" }}
{{- include "pantera.rejectStorageValues" (list $s "account" "container" "accountKey") }}
type: s3
bucket: {{ required "storage.bucket: name the bucket, or set storage.type to 'fs'" $s.bucket | quote }}
{{- with $s.region }}
region: {{ . | quote }}
{{- end }}
{{- if eq (toString $s.client) "libs3" }}
client: libs3
{{- end }}
path-style: {{ $s.pathStyle }}
credentials:
  type: {{ include "pantera.keySecret" . | empty | ternary "default" "basic" }}
{{- else if eq $s.type "azure" }}
{{- include "pantera.rejectStorageValues" (list $s "bucket" "client" "accessKeyId" "secretAccessKey") }}
type: azure
account: {{ required "storage.account: name the storage account" $s.account | quote }}
container: {{ required "storage.container: name the container" $s.container | quote }}
credentials:
  type: {{ include "pantera.keySecret" . | empty | ternary "workload-identity" "shared-key" }}
{{- else if eq $s.type "gcs" }}
{{- include "pantera.rejectStorageValues" (list $s "account" "container" "client" "accessKeyId" "secretAccessKey" "accountKey" "existingSecret") }}
type: gcs
bucket: {{ required "storage.bucket: name the bucket" $s.bucket | quote }}
{{- else if $s.existingClaim }}
type: fs
path: /var/lib/pantera-artifacts
shared: true
{{- else if or (gt (int .Values.replicas) 1) (.Values.remote).home }}
{{- fail "storage: several nodes need storage.type 's3', 'azure' or 'gcs', or storage.existingClaim with a ReadWriteMany claim" }}
{{- else }}
type: fs
path: /var/lib/pantera/artifacts
shared: true {{- /* The chart always forms a cluster, and its only node mounts this folder. */}}
{{- end }}
{{- end -}}

{{- /* A Kubernetes quantity, such as 1.5Gi or 500M, in whole MiB. */ -}}
{{- define "pantera.mebibytes" -}}
{{- $unit := regexFind "[A-Za-z]*$" (toString .) }}
{{- $factors := dict "" 1 "m" 0.001 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- divf (mulf (toString . | trimSuffix $unit) (get $factors $unit)) 1048576 | int64 }}
{{- end -}}

{{- /* The resources of a node, as JSON. Helm merges the default request into values that only set a limit, and
Kubernetes rejects a request above the limit. For the same reason, the chart has no default limit. */ -}}
{{- define "pantera.resources" -}}
{{- $resources := deepCopy (.Values.resources | default dict) }}
{{- $limit := ($resources.limits).memory }}
{{- if and $limit (eq (toString ($resources.requests).memory) "1Gi") }}
{{- if lt (include "pantera.mebibytes" $limit | int64) 1024 }}{{ $_ := set $resources.requests "memory" $limit }}{{ end }}
{{- end }}
{{- toJson $resources }}
{{- end -}}

{{- /* meta.memory for a pod with a request but no limit, whose node would otherwise plan with the whole machine. It is
at least the manual's smallest size, because such a pod is allowed to exceed a small request. */ -}}
{{- define "pantera.plannedMemory" -}}
{{- $request := ((.Values.resources).requests).memory }}
{{- if and $request (not ((.Values.resources).limits).memory) }}
{{- max (include "pantera.mebibytes" $request | int64) 512 }}MiB
{{- end }}
{{- end -}}

{{- /* pantera.yml without the members: a new number of nodes is no reason to restart those that run. */ -}}
{{- define "pantera.settings" -}}
{{- $cluster := dict "listen" "[::]:7070" "cert" "/etc/pantera/nodes/tls.crt" "key" "/etc/pantera/nodes/tls.key" "ca" "/etc/pantera/nodes/ca.crt" }}
{{- $meta := dict "home" "/var/lib/pantera/data" "storage" (include "pantera.storage" . | fromYaml) "cluster" $cluster }}
{{- with include "pantera.plannedMemory" . }}
{{- $_ := set $meta "memory" . }}
{{- end }}
{{- if .Values.singlePort }}
{{- $_ := set $meta "single_port" true }}
{{- end }}
{{- with .Values.trustedProxies }}
{{- $_ := set $meta "http_server" (dict "trusted_proxies" .) }}
{{- end }}
{{- if .Values.tls.existingSecret }}
{{- $_ := set $meta "ssl" (dict "enabled" true "cert" "/etc/pantera/tls/tls.crt" "key" "/etc/pantera/tls/tls.key") }}
{{- end }}
{{- with .Values.ingress.host | default .Values.httpRoute.host }}
{{- $_ := set $meta "base_url" (printf "https://%s" .) }}
{{- $_ := set $meta "console_url" (printf "https://%s/console/" .) }}
{{- end }}
{{- if include "pantera.hosts" . }}
{{- $_ := set $meta "hosting" (include "pantera.hosting" . | fromYaml) }}
{{- $_ := set $meta "dialects" (dict "denia" (dict "listen" "[::]:8088")) }}
{{- end }}
{{- mustMergeOverwrite $meta (deepCopy .Values.settings) | toYaml }}
{{- end -}}

{{- /* URL of the management API inside the cluster. */ -}}
{{- define "pantera.url" -}}
{{ empty .Values.tls.existingSecret | ternary "http" "https" }}://{{ include "pantera.name" . }}.{{ .Release.Namespace }}.svc:8086
{{- end -}}

{{- /* What `pantera`, the command line, needs to sign in. */ -}}
{{- define "pantera.account" -}}
- {name: PANTERA_USER_NAME, valueFrom: {secretKeyRef: {name: {{ include "pantera.adminSecret" . }}, key: username}}}
- {name: PANTERA_USER_PASS, valueFrom: {secretKeyRef: {name: {{ include "pantera.adminSecret" . }}, key: password}}}
{{- end -}}

{{- /* A pod that runs `pantera` with each list of words, one after the other. Arguments: the context, the lists, and
the secret with the token, or "" for the first administrator's password. */ -}}
{{- define "pantera.commands" -}}
{{- $ := index . 0 -}}
{{- $jobs := $.Values.jobs | default dict -}}
{{- $env := include "pantera.account" $ | fromYamlArray -}}
{{- with index . 2 -}}
{{- $token := dict "name" "PANTERA_TOKEN" "valueFrom" (dict "secretKeyRef" (dict "name" . "key" "token")) -}}
{{- $env = list $token -}}
{{- end -}}
{{- $env = prepend $env (dict "name" "PANTERA_URL" "value" (include "pantera.url" $)) -}}
{{- $tls := $.Values.tls.existingSecret -}}
{{- $containers := list -}}
{{- range $i, $words := index . 1 -}}
{{- $container := dict "name" (printf "step-%d" (add1 $i)) "image" (include "pantera.image" $) -}}
{{- $_ := set $container "imagePullPolicy" $.Values.image.pullPolicy -}}
{{- $_ := set $container "command" (concat (list "/usr/bin/pantera") $words (empty $tls | ternary list (list "--ca" "/etc/pantera/tls/ca.crt"))) -}}
{{- $_ := set $container "env" $env -}}
{{- $_ := set $container "resources" ($jobs.resources | default dict) -}}
{{- $_ := set $container "securityContext" (include "pantera.containerSecurity" $ | fromYaml) -}}
{{- if $tls -}}
{{- $_ := set $container "volumeMounts" (list (dict "name" "tls" "mountPath" "/etc/pantera/tls")) -}}
{{- end -}}
{{- $containers = append $containers $container -}}
{{- end -}}
restartPolicy: Never
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{ include "pantera.podSecurity" $ }}
{{- with $.Values.image.pullSecrets }}
imagePullSecrets: [{{ range . }}{name: {{ . }}}, {{ end }}]
{{- end }}
{{- with $jobs.nodeSelector | default $.Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with $jobs.tolerations | default $.Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- with $jobs.affinity | default (pick ($.Values.affinity | default dict) "nodeAffinity") }}
affinity: {{ toJson . }}
{{- end }}
{{- with initial $containers }}
initContainers: {{- toYaml . | nindent 2 }}
{{- end }}
containers: {{- list (last $containers) | toYaml | nindent 2 }}
{{- if $tls }}
volumes: [{name: tls, secret: {secretName: {{ $tls }}}}]
{{- end }}
{{- end -}}

{{- /* Empty after `helm upgrade --reuse-values` from an older chart, which leaves out all newer defaults. A missing
security context then means the one that the release had, and not that somebody has removed it. */ -}}
{{- define "pantera.hasDefaults" -}}
{{ if and (hasKey .Values "affinity") (hasKey .Values "fullnameOverride") (hasKey .Values "test") }}true{{ end }}
{{- end -}}

{{- define "pantera.podSecurity" -}}
{{- if or .Values.podSecurityContext (include "pantera.hasDefaults" .) -}}
{{ include "pantera.withoutNulls" .Values.podSecurityContext }}
{{- else -}}
{runAsNonRoot: true, runAsUser: 10001, runAsGroup: 10001, fsGroup: 10001, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault}}
{{- end -}}
{{- end -}}

{{- define "pantera.containerSecurity" -}}
{{- if or .Values.securityContext (include "pantera.hasDefaults" .) -}}
{{ include "pantera.withoutNulls" .Values.securityContext }}
{{- else -}}
{allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
{{- end -}}
{{- end -}}

{{- /* An object as JSON. Helm removes a member that is null only if the chart has a default for it. */ -}}
{{- define "pantera.withoutNulls" -}}
{{- $kept := dict -}}
{{- range $key, $value := . }}{{ if not (kindIs "invalid" $value) }}{{ $_ := set $kept $key $value }}{{ end }}{{ end -}}
{{ toJson $kept }}
{{- end -}}

{{- /* Mounted secrets belong to root, and to the pod's fsGroup if it has one. */ -}}
{{- define "pantera.secretMode" -}}
{{ hasKey (include "pantera.podSecurity" . | fromYaml) "fsGroup" | ternary "0440" "0444" }}
{{- end -}}
