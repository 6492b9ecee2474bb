# SPDX-License-Identifier: Apache-2.0
# A cluster of six servers, a container each, one shard controller, one master, four chunk servers in three
# zones, and an S3 endpoint for it on port 9000 of this machine (BALLAST_S3_PORT chooses another).
#
#   docker-compose up --detach                                        builds the image if there is none
#   docker-compose run --rm client ballast status
#   docker-compose run --rm client ballast key create                 an access key for S3
#   docker-compose run --rm -T client ballast put - notes/today < file
#   docker-compose run --rm client ballast put README.md readme       files of this folder, read-only
#   docker-compose run --rm -T client gateway --cluster shardctl:7400
#   docker-compose down                                               keeps the data; --volumes removes them
#
# Works with docker-compose 1.29 and with the compose plugin. The servers know each other by these
# service names, so clients other than those of S3 run inside: no other port is published. Flags are given by the environment, under
# the names in docs/reference/configuration.md; the containers format their folders when they first start.
#
# The servers admit only holders of a certificate. The shard controller writes an administrator's to the volume
# `credentials`, and one for applications to `client-credentials` (docs/operations/separate_programs.md#docker-compose).
#
# The profile `replicated` is another cluster, in which any machine may be lost: three shard controllers,
# three masters, five chunk servers. Its client starts them:
#
#   docker-compose --profile replicated up --detach replicated
#   docker-compose --profile replicated run --rm replicated ballast status
#   docker-compose --profile replicated down
x-ballast: &ballast
  image: ${BALLAST_IMAGE:-ballast}
  pull_policy: never  # the service `image` builds it
  restart: unless-stopped
  stop_grace_period: 35s
  security_opt: ["no-new-privileges:true"]
  cap_drop: [ALL]

x-health: &health
  interval: 2s
  timeout: 6s
  retries: 5
  start_period: 60s

x-chunkserver: &chunkserver
  <<: *ballast
  command: [chunkserver]
  healthcheck:
    <<: *health
    test: [CMD, ballast, health, "127.0.0.1:7600"]
  depends_on:
    shardctl: {condition: service_healthy}

# What the servers of the profile `replicated` have in common.
x-shardctl-of-three: &shardctl-of-three
  <<: *ballast
  profiles: [replicated]
  command: [shardctl]
  healthcheck:
    <<: *health
    test: [CMD, ballast, health, "127.0.0.1:7400"]
  depends_on: &built
    image: {condition: service_completed_successfully}

x-shardctl-voters: &shardctl-voters
  BALLAST_SHARDCTL_VOTERS: 1=shardctl-a:7400,2=shardctl-b:7400,3=shardctl-c:7400
  BALLAST_SHARDCTL_LISTEN: 0.0.0.0:7400
  BALLAST_SHARDCTL_METRICS_ADDRESS: 0.0.0.0:9740

x-master-of-three: &master-of-three
  <<: *ballast
  profiles: [replicated]
  command: [master]
  healthcheck:
    <<: *health
    test: [CMD, ballast, health, "127.0.0.1:7500"]
  depends_on: &three-shardctl
    shardctl-a: {condition: service_healthy}
    shardctl-b: {condition: service_healthy}
    shardctl-c: {condition: service_healthy}

x-master-voters: &master-voters
  BALLAST_MASTER_GROUP: "1"
  BALLAST_MASTER_VOTERS: 1=master-a:7500,2=master-b:7500,3=master-c:7500
  BALLAST_MASTER_LISTEN: 0.0.0.0:7500
  BALLAST_MASTER_METRICS_ADDRESS: 0.0.0.0:9740
  BALLAST_MASTER_SHARDCTL: shardctl-a:7400,shardctl-b:7400,shardctl-c:7400

x-chunkserver-of-five: &chunkserver-of-five
  <<: *chunkserver
  profiles: [replicated]
  depends_on: *three-shardctl

x-chunkserver-environment: &chunkserver-environment
  BALLAST_CHUNKSERVER_LISTEN: 0.0.0.0:7600
  BALLAST_CHUNKSERVER_METRICS_ADDRESS: 0.0.0.0:9740
  BALLAST_CHUNKSERVER_SHARDCTL: shardctl-a:7400,shardctl-b:7400,shardctl-c:7400

services:
  # Builds the image if there is none, and exits. Every other service depends on it through the shard controllers.
  image:
    <<: *ballast
    build: .
    restart: "no"
    command: ["true"]

  shardctl:
    <<: *ballast
    command: [shardctl]
    environment:
      BALLAST_SHARDCTL_VOTERS: 1=shardctl:7400
      BALLAST_SHARDCTL_LISTEN: 0.0.0.0:7400
      BALLAST_SHARDCTL_METRICS_ADDRESS: 0.0.0.0:9740
    healthcheck:
      <<: *health
      test: [CMD, ballast, health, "127.0.0.1:7400"]
    depends_on: *built
    volumes: ["shardctl:/data", "credentials:/credentials", "client-credentials:/credentials/client"]

  master1:
    <<: *ballast
    command: [master]
    environment:
      BALLAST_JOIN: "yes"
      BALLAST_MASTER_GROUP: "1"
      BALLAST_MASTER_VOTERS: 1=master1:7500
      BALLAST_MASTER_LISTEN: 0.0.0.0:7500
      BALLAST_MASTER_METRICS_ADDRESS: 0.0.0.0:9740
      BALLAST_MASTER_SHARDCTL: shardctl:7400
    healthcheck:
      <<: *health
      test: [CMD, ballast, health, "127.0.0.1:7500"]
    depends_on:
      shardctl: {condition: service_healthy}
    volumes: ["master1:/data", "credentials:/credentials:ro"]

  # Another group of masters, which takes half of the metadata: docker-compose up --detach master2
  master2:
    <<: *ballast
    profiles: [second-group]
    command: [master]
    environment:
      BALLAST_JOIN: "yes"
      BALLAST_MASTER_GROUP: "2"
      BALLAST_MASTER_VOTERS: 1=master2:7500
      BALLAST_MASTER_LISTEN: 0.0.0.0:7500
      BALLAST_MASTER_METRICS_ADDRESS: 0.0.0.0:9740
      BALLAST_MASTER_SHARDCTL: shardctl:7400
    healthcheck:
      <<: *health
      test: [CMD, ballast, health, "127.0.0.1:7500"]
    depends_on:
      shardctl: {condition: service_healthy}
      master1: {condition: service_healthy}
    volumes: ["master2:/data", "credentials:/credentials:ro"]

  chunkserver1:
    <<: *chunkserver
    environment:
      BALLAST_CHUNKSERVER_LISTEN: 0.0.0.0:7600
      BALLAST_CHUNKSERVER_METRICS_ADDRESS: 0.0.0.0:9740
      BALLAST_CHUNKSERVER_ADVERTISE: chunkserver1:7600
      BALLAST_CHUNKSERVER_SHARDCTL: shardctl:7400
      BALLAST_CHUNKSERVER_ZONE: zone-a
    volumes: ["chunkserver1:/data", "credentials:/credentials:ro"]

  chunkserver2:
    <<: *chunkserver
    environment:
      BALLAST_CHUNKSERVER_LISTEN: 0.0.0.0:7600
      BALLAST_CHUNKSERVER_METRICS_ADDRESS: 0.0.0.0:9740
      BALLAST_CHUNKSERVER_ADVERTISE: chunkserver2:7600
      BALLAST_CHUNKSERVER_SHARDCTL: shardctl:7400
      BALLAST_CHUNKSERVER_ZONE: zone-b
    volumes: ["chunkserver2:/data", "credentials:/credentials:ro"]

  chunkserver3:
    <<: *chunkserver
    environment:
      BALLAST_CHUNKSERVER_LISTEN: 0.0.0.0:7600
      BALLAST_CHUNKSERVER_METRICS_ADDRESS: 0.0.0.0:9740
      BALLAST_CHUNKSERVER_ADVERTISE: chunkserver3:7600
      BALLAST_CHUNKSERVER_SHARDCTL: shardctl:7400
      BALLAST_CHUNKSERVER_ZONE: zone-c
    volumes: ["chunkserver3:/data", "credentials:/credentials:ro"]

  chunkserver4:
    <<: *chunkserver
    environment:
      BALLAST_CHUNKSERVER_LISTEN: 0.0.0.0:7600
      BALLAST_CHUNKSERVER_METRICS_ADDRESS: 0.0.0.0:9740
      BALLAST_CHUNKSERVER_ADVERTISE: chunkserver4:7600
      BALLAST_CHUNKSERVER_SHARDCTL: shardctl:7400
      BALLAST_CHUNKSERVER_ZONE: zone-a
    volumes: ["chunkserver4:/data", "credentials:/credentials:ro"]

  s3gateway:
    <<: *ballast
    command: [s3gateway]
    environment:
      BALLAST_S3GATEWAY_CLUSTER: shardctl:7400
      BALLAST_S3GATEWAY_METRICS_ADDRESS: 0.0.0.0:9740
      MINIO_KMS_SECRET_KEY: ${MINIO_KMS_SECRET_KEY:-}  # the master key of SSE-S3; empty: none
    ports: ["${BALLAST_S3_PORT:-9000}:9000", "127.0.0.1::9001"]  # the console gets a free port
    volumes: ["s3gateway:/data", "credentials:/credentials:ro", /var/tmp]  # the last buffers large uploads
    depends_on:
      shardctl: {condition: service_healthy}
      master1: {condition: service_healthy}

  # Started by `run` only: the command line and the gateway, inside the cluster's network.
  client:
    <<: *ballast
    profiles: [client]
    restart: "no"
    command: [ballast, status]
    environment:
      BALLAST_CLUSTER: shardctl:7400
    working_dir: /files
    volumes:
      - ${BALLAST_FILES:-.}:/files:ro
      - credentials:/credentials
      - client-credentials:/credentials/client
      - /var/tmp
    depends_on:
      shardctl: {condition: service_healthy}
      master1: {condition: service_healthy}

  # --- the profile `replicated` ---

  shardctl-a:
    <<: *shardctl-of-three
    environment: {<<: *shardctl-voters, BALLAST_SHARDCTL_NODE_ID: "1"}
    volumes: ["shardctl-a:/data", "replicated-credentials:/credentials", "replicated-client-credentials:/credentials/client"]

  shardctl-b:
    <<: *shardctl-of-three
    environment: {<<: *shardctl-voters, BALLAST_SHARDCTL_NODE_ID: "2"}
    volumes: ["shardctl-b:/data", "replicated-credentials:/credentials"]

  shardctl-c:
    <<: *shardctl-of-three
    environment: {<<: *shardctl-voters, BALLAST_SHARDCTL_NODE_ID: "3"}
    volumes: ["shardctl-c:/data", "replicated-credentials:/credentials"]

  master-a:
    <<: *master-of-three
    environment: {<<: *master-voters, BALLAST_MASTER_NODE_ID: "1"}
    volumes: ["master-a:/data", "replicated-credentials:/credentials:ro"]

  master-b:
    <<: *master-of-three
    environment: {<<: *master-voters, BALLAST_MASTER_NODE_ID: "2"}
    volumes: ["master-b:/data", "replicated-credentials:/credentials:ro"]

  # Joins the group to the cluster when all of it is there.
  master-c:
    <<: *master-of-three
    environment: {<<: *master-voters, BALLAST_MASTER_NODE_ID: "3", BALLAST_JOIN: "yes"}
    depends_on:
      <<: *three-shardctl
      master-a: {condition: service_healthy}
      master-b: {condition: service_healthy}
    volumes: ["master-c:/data", "replicated-credentials:/credentials:ro"]

  chunkserver-a:
    <<: *chunkserver-of-five
    environment:
      <<: *chunkserver-environment
      BALLAST_CHUNKSERVER_ADVERTISE: chunkserver-a:7600
      BALLAST_CHUNKSERVER_ZONE: zone-a
    volumes: ["chunkserver-a:/data", "replicated-credentials:/credentials:ro"]

  chunkserver-b:
    <<: *chunkserver-of-five
    environment:
      <<: *chunkserver-environment
      BALLAST_CHUNKSERVER_ADVERTISE: chunkserver-b:7600
      BALLAST_CHUNKSERVER_ZONE: zone-b
    volumes: ["chunkserver-b:/data", "replicated-credentials:/credentials:ro"]

  chunkserver-c:
    <<: *chunkserver-of-five
    environment:
      <<: *chunkserver-environment
      BALLAST_CHUNKSERVER_ADVERTISE: chunkserver-c:7600
      BALLAST_CHUNKSERVER_ZONE: zone-c
    volumes: ["chunkserver-c:/data", "replicated-credentials:/credentials:ro"]

  chunkserver-d:
    <<: *chunkserver-of-five
    environment:
      <<: *chunkserver-environment
      BALLAST_CHUNKSERVER_ADVERTISE: chunkserver-d:7600
      BALLAST_CHUNKSERVER_ZONE: zone-a
    volumes: ["chunkserver-d:/data", "replicated-credentials:/credentials:ro"]

  chunkserver-e:
    <<: *chunkserver-of-five
    environment:
      <<: *chunkserver-environment
      BALLAST_CHUNKSERVER_ADVERTISE: chunkserver-e:7600
      BALLAST_CHUNKSERVER_ZONE: zone-b
    volumes: ["chunkserver-e:/data", "replicated-credentials:/credentials:ro"]

  # The client of these. Whoever starts it starts them all.
  replicated:
    <<: *ballast
    profiles: [replicated]
    restart: "no"
    command: [ballast, status]
    environment:
      BALLAST_CLUSTER: shardctl-a:7400,shardctl-b:7400,shardctl-c:7400
    working_dir: /files
    volumes:
      - ${BALLAST_FILES:-.}:/files:ro
      - replicated-credentials:/credentials
      - replicated-client-credentials:/credentials/client
      - /var/tmp
    depends_on:
      <<: *three-shardctl
      master-a: {condition: service_healthy}
      master-b: {condition: service_healthy}
      master-c: {condition: service_healthy}
      chunkserver-a: {condition: service_healthy}
      chunkserver-b: {condition: service_healthy}
      chunkserver-c: {condition: service_healthy}
      chunkserver-d: {condition: service_healthy}
      chunkserver-e: {condition: service_healthy}

volumes:
  credentials:
  client-credentials:
  s3gateway:
  shardctl:
  master1:
  master2:
  chunkserver1:
  chunkserver2:
  chunkserver3:
  chunkserver4:
  replicated-credentials:
  replicated-client-credentials:
  shardctl-a:
  shardctl-b:
  shardctl-c:
  master-a:
  master-b:
  master-c:
  chunkserver-a:
  chunkserver-b:
  chunkserver-c:
  chunkserver-d:
  chunkserver-e:
