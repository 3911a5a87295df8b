# The address of Pantera's management API, such as https://registry.example. Required.
url: ""
# The name under which Pantera shows this cluster. Required, and different for each cluster.
clusterName: ""
# A Secret whose key `token` is an API token of an account with the role `agent`.
tokenSecret: pantera-agent
# A Secret whose key `ca.crt` has the authority of Pantera's certificate, if that is a private one.
caSecret: ""
# The time between two reports.
interval: 1m
image:
  repository: localhost/pantera
  tag: "" # default: the chart's appVersion
  digest: "" # takes the place of the tag
  pullPolicy: IfNotPresent
  pullSecrets: [] # names of Secrets
resources:
  requests: {cpu: 10m, memory: 64Mi}
  limits: {memory: 256Mi}
# More environment variables, such as https_proxy.
env: []
nodeSelector: {}
tolerations: []
