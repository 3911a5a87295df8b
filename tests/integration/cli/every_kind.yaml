# Every kind of object. Each stands before those that it needs. SERVER and FOLDER belong to the test.
source: everything
webhooks:
  chat: {url: "${SERVER}/hook", repositories: [own], enabled: false, format: teams, secret: "${SECRET}"}
trust_rules:
  release:
    issuer: ${SERVER}
    audience: pantera
    claims: {repository: acme/app, repository_id: 12345, ref_protected: true}
    service_account: ci
    repositories: {own: [read, write]}
    lifetime: 20m
providers:
  oidc:
    priority: -3
    enabled: no
    config:
      issuer: ${SERVER}
      client-id: 1234567890
      client-secret: ${SECRET}
      redirect-uri: ${SERVER}/back
      password-login: false
      default-role: team
      group-roles: {staff: [no]}
service_accounts:
  ci: {description: "Größe 🐆 $${HOME}", roles: [team, no]}
users:
  007: {email: bond@example.org, roles: [team], enabled: false, initial_password: "${SECRET}"}
roles:
  team: {permissions: {all: [read], "own/@acme/*": [read, write]}}
  no: {enabled: false}
  default/oidc: {permissions: {all: [read]}}
presets:
  mirror: {format: npm, url: "${SERVER}/npm"}
exemptions:
  - {package: "@acme/*", repo: proxy, reason: ours, expires: 2099-01-01}
blocks:
  - {package: "pypi:Left_Pad", versions: 1.10, reason: steals, exempt: [proxy, own], expires: 2099-01-01 12:00:00}
  - {digest: "9F86D081884C7D659A2FEAA0C55AD015A3BF4F1B2B0B822CD15D6C15B0F00A08", reason: bad file}
  - {upstream: "https://bad.example/", reason: taken over}
repository_storages:
  own/private: {type: fs, path: "${FOLDER}/private"}
repositories:
  all: {type: npm-group, members: [inner, proxy], deny_upstream: ["@acme/*"]}
  inner: {type: npm-group, members: [own], upload_to: own}
  own:
    type: npm
    storage: private
    quota: 10GB
    description: |
      Two
      lines
    retention: [{older_than: 90d, keep_versions: 5}]
  proxy:
    type: npm-proxy
    storage: disk
    cache: {enabled: true, negative: {ttl: 1 hour}}
    cooldown: {frozen_at: null}
    remotes:
      - {url: "${SERVER}/one", username: 1001, password: "${SECRET}", priority: 2}
      - {url: "${SERVER}/two", username: two, password: "${SECRET}"}
storages:
  disk: {type: fs, path: "${FOLDER}/disk"}
  bucket:
    type: s3
    bucket: 2024
    region: eu-west-1
    endpoint: ${SERVER}
    path-style: true
    credentials: {type: basic, accessKeyId: "${SECRET}", secretAccessKey: "${SECRET}"}
settings:
  prefixes: [artifacts]
  http_server: {idle_timeout: 90s}
  password: {min_length: 12}
  auth-settings: {api_token_max_expiry_days: 30}
  cooldown: {enabled: true, minimum_allowed_age: 3 days, repo_types: {pypi-proxy: {enabled: false}}}
