# SPDX-License-Identifier: Apache-2.0
# Pantera on this machine, for a trial.
#
#     docker compose up                            one node on port 8080
#     docker compose up node-1 node-2 node-3       three nodes on 8080, 18080 and 28080, with an S3 server
#     docker compose --profile cluster down -v     stops both, and deletes their data
#
# For a password for "admin", run `docker compose exec pantera panterad --reset-admin`, or use node-1 in a cluster.
#
# Port 8080 serves packages, the API and the console, and you can map any other port to it. Volumes from before
# 0.6.0 keep the API and the console on 8086, unless you add PANTERA_SINGLE_PORT: "true" to their environment.

x-pantera: &pantera
  image: localhost/pantera
  build: {context: ., dockerfile: Containerfile, target: image}
  restart: unless-stopped # panterad ends when it cannot trust its disk, and expects a restart
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]

x-node: &node
  <<: *pantera
  profiles: [cluster]
  depends_on:
    setup: {condition: service_completed_successfully}
    s3: {condition: service_started}

x-cluster: &cluster
  PANTERA_NODE_SINGLE_PORT_IF_NEW: "true"
  PANTERA_MEMORY: 1GiB # Otherwise each of the three nodes would plan with the whole machine.
  PANTERA_CLUSTER_LISTEN: 0.0.0.0:7070
  PANTERA_CLUSTER_PEERS: 1=node-1:7070,2=node-2:7070,3=node-3:7070
  PANTERA_CLUSTER_CA: /certs/ca.pem
  PANTERA_STORAGE_TYPE: s3
  PANTERA_STORAGE_BUCKET: pantera
  PANTERA_STORAGE_ENDPOINT: http://s3:7070
  PANTERA_STORAGE_CREDENTIALS_TYPE: basic
  # Only the other containers can reach the S3 server.
  PANTERA_STORAGE_CREDENTIALS_ACCESS_KEY_ID: &s3-key pantera
  PANTERA_STORAGE_CREDENTIALS_SECRET_ACCESS_KEY: &s3-secret only-for-this-trial

services:
  pantera:
    <<: *pantera
    ports: ["127.0.0.1:8080:8080", "127.0.0.1:8086:8086"]
    volumes: ["pantera:/var/lib/pantera"]
    environment: {PANTERA_NODE_SINGLE_PORT_IF_NEW: "true"}

  node-1:
    <<: *node
    ports: ["127.0.0.1:8080:8080", "127.0.0.1:8086:8086"]
    volumes: ["node-1:/var/lib/pantera", "certs:/certs:ro"]
    environment:
      <<: *cluster
      PANTERA_CLUSTER_ID: "1"
      PANTERA_CLUSTER_CERT: /certs/node-1.pem
      PANTERA_CLUSTER_KEY: /certs/node-1.key

  node-2:
    <<: *node
    ports: ["127.0.0.1:18080:8080", "127.0.0.1:18086:8086"]
    volumes: ["node-2:/var/lib/pantera", "certs:/certs:ro"]
    environment:
      <<: *cluster
      PANTERA_CLUSTER_ID: "2"
      PANTERA_CLUSTER_CERT: /certs/node-2.pem
      PANTERA_CLUSTER_KEY: /certs/node-2.key

  node-3:
    <<: *node
    ports: ["127.0.0.1:28080:8080", "127.0.0.1:28086:8086"]
    volumes: ["node-3:/var/lib/pantera", "certs:/certs:ro"]
    environment:
      <<: *cluster
      PANTERA_CLUSTER_ID: "3"
      PANTERA_CLUSTER_CERT: /certs/node-3.pem
      PANTERA_CLUSTER_KEY: /certs/node-3.key

  s3:
    image: versity/versitygw:v1.8.0
    profiles: [cluster]
    restart: unless-stopped
    command: [posix, /s3]
    environment: {ROOT_ACCESS_KEY: *s3-key, ROOT_SECRET_KEY: *s3-secret}
    volumes: ["s3:/s3"]

  # Makes the nodes' certificates and the bucket, and ends.
  setup:
    image: localhost/pantera-build
    build: {context: ., dockerfile: Containerfile, target: build}
    profiles: [cluster]
    command: [sh, -ec, "scripts/certs /certs 3; chown -R 10001:10001 /certs; mkdir -p /s3/pantera"]
    volumes: ["certs:/certs", "s3:/s3"]

volumes: {pantera: {}, node-1: {}, node-2: {}, node-3: {}, certs: {}, s3: {}}
