{{- /* Hosting: what Pantera may do in each namespace, and the fences around users' pods. Those pods outlive the release,
so their namespaces, quotas and network policies are kept. */}}

{{- /* A Role for the nodes. Arguments: the context, the end of the name, the namespace and the rules. */}}
{{- define "pantera.hostingRole" }}
{{- $ := index . 0 }}
{{- $name := printf "%s-%s" (include "pantera.name" $) (index . 1) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  namespace: {{ index . 2 | quote }}
  labels: {{- include "pantera.labels" $ | nindent 4 }}
rules: {{ index . 3 | toJson }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  namespace: {{ index . 2 | quote }}
  labels: {{- include "pantera.labels" $ | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - kind: ServiceAccount
    name: {{ $.Values.serviceAccount.name | default (include "pantera.name" $) }}
    namespace: {{ quote $.Release.Namespace }}
{{- end }}

{{- /* A namespace for users' pods. Arguments: the context, the namespace, its Pod Security level, its quota, and the
ingress rules of its network policy. */}}
{{- define "pantera.hostingNamespace" }}
{{- $ := index . 0 }}
{{- $namespace := index . 1 }}
{{- if $.Values.hosting.createNamespaces }}
---
apiVersion: v1
kind: Namespace
metadata:
  name: {{ quote $namespace }}
  labels:
    {{- include "pantera.labels" $ | nindent 4 }}
    pod-security.kubernetes.io/enforce: {{ index . 2 }}
  annotations: {helm.sh/resource-policy: keep}
{{- end }}
{{- with index . 3 }}
---
apiVersion: v1
kind: ResourceQuota
metadata:
  name: {{ include "pantera.name" $ }}-hosting
  namespace: {{ quote $namespace }}
  labels: {{- include "pantera.labels" $ | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
spec:
  hard: {{ include "pantera.withoutNulls" . }}
{{- end }}
{{- if $.Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "pantera.name" $ }}-hosting
  namespace: {{ quote $namespace }}
  labels: {{- include "pantera.labels" $ | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
spec:
  podSelector: {}
  policyTypes: [Ingress, Egress]
  ingress: {{ index . 4 | toJson }}
  egress:
    # Everything but the cloud's metadata service, which has the machine's credentials. Some clouds also serve DNS there.
    - to:
        - namespaceSelector: {}
        - ipBlock: {cidr: 0.0.0.0/0, except: [169.254.0.0/16]}
        - ipBlock: {cidr: "::/0", except: ["fd00:ec2::/32"]}
    - ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
{{- end }}
{{- end }}

{{- if include "pantera.hosts" . }}
{{- $name := include "pantera.name" . }}
{{- $hosting := .Values.hosting }}
{{- $projects := values $hosting.projects | sortAlpha }}
{{- $namespaces := append $projects $hosting.buildNamespace }}
{{- if or (has .Release.Namespace $namespaces) (ne (len $namespaces) (len (uniq $namespaces))) }}
{{- fail "hosting.projects, hosting.buildNamespace: each project and the builds need a namespace of their own, and not that of the release" }}
{{- end }}

{{- $read := list "get" "list" }}
{{- $write := list "get" "list" "create" "patch" "update" "delete" }}
{{- $pods := dict "apiGroups" (list "") "resources" (list "pods" "pods/log") "verbs" $read }}
{{- $projectRules := list $pods
  (dict "apiGroups" (list "metrics.k8s.io") "resources" (list "pods") "verbs" $read)
  (dict "apiGroups" (list "") "resources" (list "services" "secrets") "verbs" $write)
  (dict "apiGroups" (list "apps") "resources" (list "deployments") "verbs" $write)
  (dict "apiGroups" (list "autoscaling") "resources" (list "horizontalpodautoscalers") "verbs" $write)
  (dict "apiGroups" (list "networking.k8s.io") "resources" (list "ingresses") "verbs" $write)
  (dict "apiGroups" (list "batch") "resources" (list "cronjobs" "jobs") "verbs" $write) }}
{{- if $hosting.console }}
{{- $projectRules = append $projectRules (dict "apiGroups" (list "") "resources" (list "pods/exec") "verbs" (list "get" "create")) }}
{{- end }}
{{- $buildRules := list $pods
  (dict "apiGroups" (list "") "resources" (list "configmaps" "secrets") "verbs" (append $write "deletecollection"))
  (dict "apiGroups" (list "batch") "resources" (list "jobs") "verbs" (append $write "deletecollection")) }}

{{- range $projects }}
{{- $others := dict "key" "kubernetes.io/metadata.name" "operator" "NotIn" "values" (without $namespaces .) }}
{{- $peer := dict "namespaceSelector" (dict "matchExpressions" (list $others)) }}
{{- include "pantera.hostingNamespace" (list $ . "restricted" $hosting.quota (list (dict "from" (list $peer)))) }}
{{- include "pantera.hostingRole" (list $ "hosting" . $projectRules) }}
{{- end }}
{{- /* Buildah is not privileged, but needs seccomp and AppArmor turned off, which the level `baseline` forbids. */}}
{{- include "pantera.hostingNamespace" (list $ $hosting.buildNamespace "privileged" $hosting.buildQuota list) }}
{{- include "pantera.hostingRole" (list $ "hosting" $hosting.buildNamespace $buildRules) }}
{{- with ($hosting.accessLog).namespace }}
{{- include "pantera.hostingRole" (list $ "access-log" . (list $pods)) }}
{{- end }}
---
# The domain check, which Pantera answers only for hosting.domains. This rule comes last, so that a host with rules
# of its own cannot be claimed.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name }}-challenge
  labels: {{- include "pantera.labels" . | nindent 4 }}
  annotations: {traefik.ingress.kubernetes.io/router.priority: "1"}
spec:
  {{- with $hosting.ingressClass }}
  ingressClassName: {{ quote . }}
  {{- end }}
  rules:
    - http:
        paths:
          - {path: /.well-known/denia-challenge/, pathType: Prefix, backend: {service: {name: {{ $name }}, port: {name: denia}}}}
{{- end }}
