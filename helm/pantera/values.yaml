# Made by scripts/docs from values.schema.json.
# The number of nodes. Changing it adds or removes cluster members.
replicas: 3
# Nodes read the number of pods from Kubernetes and adjust the cluster's membership to match, including after `helm rollback` and `kubectl scale`. If `false`, the chart creates no Role. Then only `helm upgrade` changes the membership, and the nodes cannot save the cluster key in a secret.
followScale: true
# The address at which other nodes reach a pod, with `{id}` in place of its number. Set it if the cluster has a second region. Defaults to the pod's name in the headless service.
nodeAddress: ""
remote:
  # Makes the pods remote members of a cluster in another region. List the addresses of its nodes, starting with node 1.
  home: []
  # The node ID of the first remote pod. Generated certificates are valid for 101 to 105.
  firstId: 101
# The prefix for all object names, instead of the release name. Set it when you install, because changing it later gives the pods different volumes.
fullnameOverride: ""
image:
  # The image name, without its tag. A released chart points to that release's image.
  repository: "localhost/pantera"
  # The image tag. Defaults to the chart's `appVersion`.
  tag: ""
  # The image digest: `sha256:` followed by 64 hex digits. If set, the tag is ignored.
  digest: ""
  pullPolicy: "IfNotPresent"
  # The names of secrets with credentials for pulling the image.
  pullSecrets: []
upgrade:
  # Makes each upgrade wait for `pantera cluster upgrade finalize`. Until then, you can use `helm rollback`, but not the new features.
  hold: false
admin:
  # The name of the administrator that is created on the first start.
  username: "admin"
  # That administrator's password. Defaults to a random one, and `helm install` prints how to get it.
  password: ""
  # A secret with the keys `username` and `password`, to use instead of the two values above.
  existingSecret: ""
storage:
  # Where artifacts are stored: `s3`, `azure` (Blob Storage), `gcs` (Google Cloud Storage), or `fs` for a volume. After the first start, you can change only the access key.
  type: "s3"
  # For `fs`: a ReadWriteMany claim that all nodes share. A single node does not need one.
  existingClaim: ""
  # For `s3` and `gcs`: the bucket name.
  bucket: ""
  # For `s3`: the bucket's region.
  region: ""
  # For `s3`, `azure` and `gcs`: the server's URL, if it is not the default for AWS, Azure or Google.
  endpoint: ""
  # For `s3`: puts the bucket name in the request path instead of the host name.
  pathStyle: false
  # For `s3`, `azure` and `gcs`: a prefix for all object names.
  prefix: ""
  # For `s3`: the client library. The released image does not include `libs3`, so you must build your own image to use it.
  client: "builtin"
  # For `s3`: the access key ID. Without a key, pods use the identity of their service account or machine.
  accessKeyId: ""
  # For `s3`: the secret access key.
  secretAccessKey: ""
  # For `azure`: the storage account.
  account: ""
  # For `azure`: the container.
  container: ""
  # For `azure`: the account key. Without a key, pods get the label `azure.workload.identity/use` and use workload identity.
  accountKey: ""
  # A secret with the credentials, to use instead of the values above. It needs `accessKeyId` and `secretAccessKey` for `s3`, or `accountKey` for `azure`.
  existingSecret: ""
persistence:
  # The size of each node's volume, which holds metadata and cached artifacts.
  size: "20Gi"
  # The storage class of those volumes. Defaults to the cluster's default class.
  storageClass: ""
certificates:
  # Where the certificates for traffic between nodes come from. With `generated`, the chart creates them and renews them on every upgrade. You can also use `cert-manager` or an `existing` secret.
  source: "generated"
  # For `cert-manager`: the issuer (`name`, `kind`, `group`).
  issuer: {}
  # For `existing`: a secret with `tls.crt`, `tls.key` and `ca.crt`. The certificate must be valid for `pantera-node-1` and so on.
  existingSecret: ""
tls:
  # Makes the pods serve TLS to clients. The secret needs `tls.crt`, `tls.key` and `ca.crt`, and the certificate must also be valid for the service's name. You do not need this if an ingress terminates TLS.
  existingSecret: ""
# Additional settings for `pantera.yml`. You can use any key that goes under `meta`.
settings: {}
# The resources of each pod. A node scales its threads and its work to `limits`. Without a memory limit, it plans with the memory request, but with at least 512 MiB. `settings.memory` overrides that.
resources: {"requests": {"cpu": "250m", "memory": "1Gi"}}
service:
  type: "ClusterIP"
  annotations: {}
# Also serves the management API and the console on port 8080, and routes all Ingress or HTTPRoute traffic there. On an existing release, set `settings.single_port` first, so that all pods are ready for the switch.
singlePort: false
ingress:
  # Creates an Ingress for this host name. It routes `/api/v1` to the management API, and `/console` to the web console.
  host: ""
  className: ""
  # The secret with the host's certificate.
  tlsSecret: ""
  # The defaults make ingress-nginx stream uploads of any size without buffering, and wait up to ten minutes for a response.
  annotations: {"nginx.ingress.kubernetes.io/proxy-body-size": "0", "nginx.ingress.kubernetes.io/proxy-request-buffering": "off", "nginx.ingress.kubernetes.io/proxy-read-timeout": "600", "nginx.ingress.kubernetes.io/proxy-send-timeout": "600"}
httpRoute:
  # Creates a Gateway API HTTPRoute for this host name.
  host: ""
  # The gateways that serve the route.
  parentRefs: []
  # The timeouts for both of the route's rules. The default `0s` means no limit, because some gateways otherwise abort a transfer after 15 s. Set this to `null` if your gateway does not support timeouts.
  timeouts: {"request": "0s"}
  # If you use `tls.existingSecret`: a ConfigMap whose `ca.crt` is the CA that signed the pods' certificate. The chart then adds a BackendTLSPolicy (Gateway API 1.4).
  backendAuthority: ""
# The networks of your ingress or load balancer. Pantera trusts forwarded client addresses only from these networks.
trustedProxies: []
networkPolicy:
  # Restricts the cluster port to the nodes, and the metrics port to `metricsFrom`. With hosting, it also keeps projects and builds from reaching each other or the cloud's metadata service.
  enabled: true
  # Additional NetworkPolicy peers that can reach the cluster port, such as the nodes in another region.
  nodesFrom: []
  # The NetworkPolicy peers that can reach the metrics. Defaults to every pod in the cluster.
  metricsFrom: [{"namespaceSelector": {}}]
monitoring:
  # Has the Prometheus operator scrape the nodes.
  serviceMonitor: false
  # Creates alert rules for the Prometheus operator.
  prometheusRule: false
  # Creates a ConfigMap with a dashboard for Grafana's sidecar to load.
  dashboard: false
  interval: "30s"
  # The labels that your Prometheus uses to select monitors and rules.
  labels: {}
clusterKey:
  # A secret whose `cluster.key` holds the keys that encrypt secrets and backups. Keep a copy outside Kubernetes. By default, the nodes generate a key, and save it in the secret `RELEASE-pantera-cluster-key`.
  existingSecret: ""
backup:
  # Another bucket for daily backups and the continuous backup, such as `s3://acme-backups/pantera`, or the name of a storage location. A bucket gets the endpoint and credentials of `storage`. By default, only the database is backed up, beside the artifacts.
  to: ""
  # How far back in time you can restore, for example `7d`. By default, you can restore only the newest state.
  period: ""
  # The Pantera storage location for the continuous backup, if you do not set `to`. Defaults to the one that holds the artifacts.
  continuousStorage: ""
scan:
  # Creates a CronJob that runs `pantera scan` on this schedule, for example `0 * * * *`.
  schedule: ""
  # An image that contains `/usr/bin/pantera` and the scanner.
  image: ""
  # The scanner to run. syft only lists packages, so use Trivy or Grype to reject vulnerable images.
  tool: "syft"
  # A secret whose key `token` is an API token with `write` in `api_scan_permissions`.
  existingSecret: ""
  # Additional arguments for `pantera scan`, for example `[--older-than, 1d]`.
  arguments: []
  # Additional environment variables, in the same format as a container's `env`.
  env: []
  # The resource requests and limits of the scanner's container.
  resources: {}
  # The volume source that holds the image being scanned and the scanner's database. Defaults to an `emptyDir`.
  volume: {}
configuration:
  # Repositories, roles and other objects, in the format of `pantera config export`. A job applies them after every install, upgrade and rollback. If you pass the document as text with `--set-file`, Helm does not alter any of its values.
  document: null
  # Deletes objects that an earlier document of this release created, if they are missing from the current one. If that would delete a repository with files, the job fails instead.
  prune: false
  # Lets `prune` also delete objects that existed before they were added to the document.
  adopt: false
  # Lets the job change objects that belong to other sources, and moves them to this release. Without this, the job fails if it would change their policy or permissions.
  takeOver: false
  # The names of secrets whose keys provide the values for `${NAME}` in the document.
  secrets: []
  # A secret whose key `token` is an API token for the job. By default, the job uses the first administrator's password.
  existingSecret: ""
jobs:
  # A secret with the credential for the resize job. Its key `token` needs at least 32 random characters. By default, the chart generates one, unless `admin.existingSecret` is set and the certificates are not `generated`.
  existingSecret: ""
  # The resources for the chart's jobs and for `helm test`. They only send requests, and the nodes do the actual work.
  resources: {"requests": {"cpu": "10m", "memory": "32Mi"}}
  # Defaults to the top-level `nodeSelector`.
  nodeSelector: {}
  # Defaults to the top-level `tolerations`.
  tolerations: []
  # Defaults to the `nodeAffinity` in the top-level `affinity`.
  affinity: {}
test:
  # Makes `helm test` store a file and find it again, using the first administrator's password. If `false`, it only checks the cluster's status, using the jobs' credential.
  roundTrip: true
hosting:
  # Turns on hosting. Maps each project that can run services and jobs to its namespace, for example `{shop: shop-apps}`. Pantera can read and change all secrets in these namespaces.
  projects: {}
  # The domains that each project can use together with their subdomains, for example `{shop: [shop.example.com]}`. For any other host, users must serve the challenge token themselves.
  domains: {}
  # The namespace for builds, deploy keys and the deployment history. Required if you set `projects`.
  buildNamespace: ""
  # Creates these namespaces, and keeps them when the release is uninstalled. If you create them yourself, set the label `pod-security.kubernetes.io/enforce` to `restricted` for projects, and to `privileged` for builds.
  createNamespaces: true
  # The URL at which kubelets, builds and the nodes reach the repositories. Note that kubelets cannot resolve service names. Defaults to the URL of the Ingress or HTTPRoute.
  registryUrl: ""
  # An image built from `packaging/builder.Containerfile`. Without it, users can deploy only existing images.
  builderImage: ""
  # The Ingress class for users' domains. Defaults to the cluster's default class.
  ingressClass: ""
  # The cert-manager ClusterIssuer for services with `tls_enabled`.
  certificateIssuer: ""
  accessLog:
    # The namespace of a Traefik instance that writes its access log as JSON. Pantera uses that log to list a service's requests, and can read the logs of all pods in the namespace.
    namespace: ""
    # The label selector of Traefik's pods.
    selector: "app.kubernetes.io/name=traefik"
  # Lets a project's operators open a shell in its pods.
  console: false
  # The ResourceQuota of each project. Set it to `null` for no quota.
  quota: {"pods": "50", "limits.cpu": "16", "limits.memory": "32Gi", "services.loadbalancers": "0", "services.nodeports": "0"}
  # The ResourceQuota of the build namespace. A build uses up to 2 CPUs, 4 GiB of memory and 20 GiB of disk, and waits while the quota is used up. Set it to `null` for no quota.
  buildQuota: {"pods": "8"}
serviceAccount:
  # The name of an existing service account. By default, the chart creates one.
  name: ""
  # For workload identity: `eks.amazonaws.com/role-arn`, `azure.workload.identity/client-id` or `iam.gke.io/gcp-service-account`.
  annotations: {}
podLabels: {}
podAnnotations: {}
# What to do if two Pantera nodes would have to run on the same machine.
spread: "ScheduleAnyway"
nodeSelector: {}
tolerations: []
affinity: {}
# The security context of all pods. For OpenShift, set `runAsUser`, `runAsGroup` and `fsGroup` to `null`.
podSecurityContext: {"runAsNonRoot": true, "runAsUser": 10001, "runAsGroup": 10001, "fsGroup": 10001, "fsGroupChangePolicy": "OnRootMismatch", "seccompProfile": {"type": "RuntimeDefault"}}
# The security context of all containers.
securityContext: {"allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true, "capabilities": {"drop": ["ALL"]}}
priorityClassName: ""
# Additional environment variables for the container.
env: []
# Additional volumes, for example one with a CA certificate for `settings.http_client.ca_file`.
volumes: []
# Where to mount those volumes.
volumeMounts: []
# For use in a parent chart's `condition`. This chart ignores it.
enabled: true
# A parent chart's global values. This chart ignores them.
global: {}
