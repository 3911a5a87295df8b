# The address of Pantera's management API, such as https://registry.example. Required.
url: ""
# The name that Pantera shows for this cluster. Required, and must be unique.
clusterName: ""
# A Secret whose key `token` is an API token for an account with the role `agent`.
tokenSecret: pantera-agent
# A Secret whose key `ca.crt` is the CA certificate, if Pantera uses a private CA.
caSecret: ""
# How often the agent reports.
interval: 1m
image:
  repository: localhost/pantera
  tag: "" # default: the chart's appVersion
  digest: "" # overrides the tag
  pullPolicy: IfNotPresent
  pullSecrets: [] # names of Secrets
resources:
  requests: {cpu: 10m, memory: 64Mi}
  limits: {memory: 256Mi}
# Additional environment variables, such as https_proxy.
env: []
nodeSelector: {}
tolerations: []
