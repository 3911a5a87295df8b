# Made by scripts/chart-doc --values from values.schema.json.
# Number of nodes. A change adds or removes members of the cluster.
replicas: 3
# Nodes read the number of pods from Kubernetes and change the members to match, also after `helm rollback` and `kubectl scale`. `false`: the chart makes no Role, and only `helm upgrade` changes members.
followScale: true
# Begins the name of every object, instead of the release's name. Set it at the installation: another name means other volumes.
fullnameOverride: ""
image:
  # The image without its tag. The chart of a release names its own image.
  repository: "localhost/pantera"
  # Default: the chart's `appVersion`.
  tag: ""
  # `sha256:` and 64 digits. The tag is not used then.
  digest: ""
  pullPolicy: "IfNotPresent"
  # Names of secrets with credentials for the registry.
  pullSecrets: []
upgrade:
  # Each upgrade waits for `pantera cluster upgrade finalize`. Until then `helm rollback` works, and new features are refused.
  hold: false
admin:
  # The administrator that the first start creates.
  username: "admin"
  # Default: a random one, see the notes after the installation.
  password: ""
  # A secret with the keys `username` and `password`, instead of the two values above.
  existingSecret: ""
storage:
  # Where artifacts are stored: `s3`, `azure` (Blob Storage), `gcs` (Google Cloud Storage), or `fs` for a volume. The first start decides; later only the key can change.
  type: "s3"
  # `fs`: a ReadWriteMany claim that all nodes share. A single node can do without.
  existingClaim: ""
  # `s3`, `gcs`: the bucket.
  bucket: ""
  # `s3`: its region.
  region: ""
  # `s3`, `azure`, `gcs`: URL of the server, if it is not the usual one of AWS, Azure or Google.
  endpoint: ""
  # `s3`: the bucket is in the path of requests, not in the host name.
  pathStyle: false
  # `s3`, `azure`, `gcs`: begins the name of every object.
  prefix: ""
  # `s3`: the client library. `libs3` needs an image made from your own build, because the released one lacks it.
  client: "builtin"
  # `s3`: the access key. Without a key, pods use the identity of their service account or machine.
  accessKeyId: ""
  # `s3`: the secret of the access key.
  secretAccessKey: ""
  # `azure`: the storage account.
  account: ""
  # `azure`: the container.
  container: ""
  # `azure`: the account key. Without a key, pods get the label `azure.workload.identity/use` and use workload identity.
  accountKey: ""
  # A secret with the key, instead of the values above. It has `accessKeyId` and `secretAccessKey` for `s3`, or `accountKey` for `azure`.
  existingSecret: ""
persistence:
  # Volume of each node, for metadata and cached artifacts.
  size: "20Gi"
  # Default: the cluster's default class.
  storageClass: ""
certificates:
  # Certificates between the nodes: `generated` by this chart and renewed by every upgrade, issued by `cert-manager`, or `existing`.
  source: "generated"
  # `cert-manager`: the issuer (`name`, `kind`, `group`).
  issuer: {}
  # `existing`: a secret with `tls.crt`, `tls.key` and `ca.crt`, valid for `pantera-node-1` and so on.
  existingSecret: ""
tls:
  # TLS of the pods for clients: a secret with `tls.crt`, `tls.key` and `ca.crt`, also valid for the name of the service. Not needed behind an ingress that ends TLS.
  existingSecret: ""
# More of `pantera.yml`: everything that may be below `meta`.
settings: {}
# Resources of each pod. A node sizes its threads and its work by `limits`; without them it assumes the whole machine.
resources: {"requests": {"cpu": "250m", "memory": "256Mi"}}
service:
  type: "ClusterIP"
  annotations: {}
# Port 8080 also serves the management API and the console, and an Ingress or HTTPRoute sends everything there. On an existing release, first set `settings.single_port`, so that all pods are ready for this.
singlePort: false
ingress:
  # Host name of an Ingress; without it there is none. `/api/v1` leads to the management API, `/console` to the web console.
  host: ""
  className: ""
  # The secret with the certificate for the host.
  tlsSecret: ""
  # The default lets ingress-nginx pass uploads of any size on at once, and wait ten minutes for an answer.
  annotations: {"nginx.ingress.kubernetes.io/proxy-body-size": "0", "nginx.ingress.kubernetes.io/proxy-request-buffering": "off", "nginx.ingress.kubernetes.io/proxy-read-timeout": "600", "nginx.ingress.kubernetes.io/proxy-send-timeout": "600"}
httpRoute:
  # Host name of an HTTPRoute of the Gateway API; without it there is none.
  host: ""
  # The gateways that serve it.
  parentRefs: []
  # Of both rules. `0s` means no limit, because some gateways otherwise end a transfer after 15 s. Set it to `null` for a gateway that has no timeouts.
  timeouts: {"request": "0s"}
  # With `tls.existingSecret`: a ConfigMap whose `ca.crt` signed the pods' certificate. The chart then adds a BackendTLSPolicy (Gateway API 1.4).
  backendAuthority: ""
# Networks of the ingress or load balancer. Only their headers name the client.
trustedProxies: []
networkPolicy:
  # Only nodes reach each other's port, and only `metricsFrom` the metrics. With hosting, projects and builds reach neither each other nor the cloud's metadata service.
  enabled: true
  # Peers of a NetworkPolicy. The default is every pod of the cluster.
  metricsFrom: [{"namespaceSelector": {}}]
monitoring:
  # For the Prometheus operator: scrape the nodes.
  serviceMonitor: false
  # For the Prometheus operator: alerts.
  prometheusRule: false
  # A ConfigMap with a dashboard, which Grafana's sidecar loads.
  dashboard: false
  interval: "30s"
  # Labels by which your Prometheus selects monitors and rules.
  labels: {}
clusterKey:
  # A secret whose key `cluster.key` has the keys that seal secrets and backups. Keep a copy outside Kubernetes. Default: the nodes make a key, which is only on their volumes.
  existingSecret: ""
backup:
  # Turns continuous backup on: how far back a restore can go, for example `7d`. Set `clusterKey.existingSecret` too.
  period: ""
  # Name of the Pantera storage for the continuous backup. Default: the one of the artifacts.
  continuousStorage: ""
  # When a CronJob backs the cluster up, for example `0 3 * * *`. Without it there is no CronJob.
  schedule: ""
  # Name of the Pantera storage for the CronJob's backups.
  storage: "backups"
  # Number of the CronJob's backups that stay.
  keep: 14
scan:
  # When a CronJob runs `pantera scan`, for example `0 * * * *`. Without it there is no CronJob.
  schedule: ""
  # An image with `/usr/bin/pantera` and the scanner.
  image: ""
  # The scanner.
  tool: "syft"
  # A secret whose key `token` is an API token with `write` of `api_scan_permissions`.
  existingSecret: ""
  # More arguments of `pantera scan`, for example `[--older-than, 1d]`.
  arguments: []
  # More environment variables, as in a container's `env`.
  env: []
  # Requests and limits of the scanner's container.
  resources: {}
  # The source of the volume for the current image and the scanner's database. Default: an `emptyDir`.
  volume: {}
configuration:
  # Repositories, roles and the rest, as `pantera config export` writes them. A job applies them after each installation, upgrade and rollback. As a text (`--set-file`), Helm changes no value in it.
  document: null
  # Delete what an earlier document of this release made and this one lacks. A repository with files makes the job fail instead.
  prune: false
  # Let `prune` also delete objects that existed before the document named them.
  adopt: false
  # Change objects of other sources, and move them to this release. Otherwise a change of their policy or rights makes the job fail.
  takeOver: false
  # Names of secrets whose keys are the variables for `${NAME}` in the document.
  secrets: []
  # A secret whose key `token` is an API token for the job. Default: the first administrator's password.
  existingSecret: ""
jobs:
  # A secret whose key `token` has at least 32 random characters: the credential of the jobs for backups and resizing. Default: a random one, unless `admin.existingSecret` is set and the certificates are not `generated`.
  existingSecret: ""
  # Resources of the containers of these jobs and of `helm test`. They only send requests; the nodes do the work.
  resources: {"requests": {"cpu": "10m", "memory": "32Mi"}}
  # Default: `nodeSelector`.
  nodeSelector: {}
  # Default: `tolerations`.
  tolerations: []
  # Default: the `nodeAffinity` of `affinity`.
  affinity: {}
test:
  # `helm test` stores and finds a file, with the first administrator's password. `false`: it only asks for the cluster's status, with the jobs' credential.
  roundTrip: true
hosting:
  # Turns hosting on: the namespace of each project that may run services and jobs, for example `{shop: shop-apps}`. Pantera can read and change all secrets in these namespaces.
  projects: {}
  # The domains that each project can use together with their subdomains, for example `{shop: [shop.example.com]}`. For any other host, users must serve the challenge token themselves.
  domains: {}
  # The namespace for builds, deploy keys and the history of deployments. Required with `projects`.
  buildNamespace: ""
  # Create these namespaces, and keep them when the release is uninstalled. If you create them yourself, set the label `pod-security.kubernetes.io/enforce` to `restricted` for projects, and to `privileged` for builds.
  createNamespaces: true
  # The address at which kubelets, builds and the nodes reach the repositories. Kubelets cannot resolve the names of services. Default: that of the Ingress or HTTPRoute.
  registryUrl: ""
  # An image made from `packaging/builder.Containerfile`. Without it, only existing images can be deployed.
  builderImage: ""
  # The class of the Ingresses for users' domains. Default: the cluster's default class.
  ingressClass: ""
  # A ClusterIssuer of cert-manager, for services with `tls_enabled`.
  certificateIssuer: ""
  accessLog:
    # The namespace of a Traefik that writes its access log as JSON. Pantera lists a service's requests from it, and can read the logs of all pods there.
    namespace: ""
    # The label selector of Traefik's pods.
    selector: "app.kubernetes.io/name=traefik"
  # Let a project's operators open a shell in its pods.
  console: false
  # The ResourceQuota of each project. `null`: no quota.
  quota: {"pods": "50", "limits.cpu": "16", "limits.memory": "32Gi", "services.loadbalancers": "0", "services.nodeports": "0"}
  # The ResourceQuota of the build namespace. A build uses up to 2 CPUs, 4 GiB of memory and 20 GiB of disk, and waits while the quota is used up. `null`: no quota.
  buildQuota: {"pods": "8"}
serviceAccount:
  # An existing service account; without it the chart makes one.
  name: ""
  # For workload identity: `eks.amazonaws.com/role-arn`, `azure.workload.identity/client-id` or `iam.gke.io/gcp-service-account`.
  annotations: {}
podLabels: {}
podAnnotations: {}
# What happens if two nodes of the cluster would have to share a machine.
spread: "ScheduleAnyway"
nodeSelector: {}
tolerations: []
affinity: {}
# Of all pods. For OpenShift, set `runAsUser`, `runAsGroup` and `fsGroup` to `null`.
podSecurityContext: {"runAsNonRoot": true, "runAsUser": 10001, "runAsGroup": 10001, "fsGroup": 10001, "fsGroupChangePolicy": "OnRootMismatch", "seccompProfile": {"type": "RuntimeDefault"}}
# Of all containers.
securityContext: {"allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true, "capabilities": {"drop": ["ALL"]}}
priorityClassName: ""
# More environment variables of the container.
env: []
# More volumes, for example with a certificate authority for `settings.http_client.ca_file`.
volumes: []
# Where they are mounted.
volumeMounts: []
# For the `condition` of a parent chart; not used.
enabled: true
# Of a parent chart; not used.
global: {}
