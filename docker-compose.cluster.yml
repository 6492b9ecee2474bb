# SPDX-License-Identifier: Apache-2.0
# Three identical nodes that form a secured cluster; any one of them may fail. Each serves S3, on ports 9000 to 9002
# of this machine (BALLAST_S3_PORT, BALLAST_S3_PORT_2 and BALLAST_S3_PORT_3 choose others).
# See docs/operations/cluster.md.
#
#   printf 'BALLAST_CLUSTER_SECRET=%s\nBALLAST_S3_SECRET=%s\n' $(openssl rand -hex 20) $(openssl rand -hex 20) >>.env
#   docker-compose -f docker-compose.cluster.yml up --detach
#   docker-compose -f docker-compose.cluster.yml exec node1 ballast status
x-node: &node
  image: ${BALLAST_IMAGE:-ballast}
  pull_policy: never  # node1 builds it
  restart: unless-stopped
  stop_grace_period: 35s
  security_opt: ["no-new-privileges:true"]
  cap_drop: [ALL]
  environment:
    BALLASTD_PEERS: node1:7400,node2:7400,node3:7400
    BALLASTD_METRICS_ADDRESS: 0.0.0.0:9740
    BALLASTD_CLUSTER_SECRET: ${BALLAST_CLUSTER_SECRET:?set it to at least 16 random characters}
    BALLASTD_ACCESS_KEY: ${BALLAST_S3_KEY:-admin}
    BALLASTD_SECRET_KEY: ${BALLAST_S3_SECRET:?set it to the secret of the S3 access key}
    MINIO_KMS_SECRET_KEY: ${MINIO_KMS_SECRET_KEY:-}  # the master key of SSE-S3; empty: none
  healthcheck:
    test: [CMD, curl, -f, "http://localhost:9000/minio/health/ready"]
    interval: 5s
    timeout: 6s
    retries: 5
    start_period: 60s

# /var/tmp buffers large uploads.
services:
  node1:
    <<: *node
    build: .
    hostname: node1
    ports: ["${BALLAST_S3_PORT:-9000}:9000", "127.0.0.1::9001"]  # the console gets a free port
    volumes: ["node1:/data", /var/tmp]

  node2:
    <<: *node
    depends_on: [node1]  # only for the image
    hostname: node2
    ports: ["${BALLAST_S3_PORT_2:-9001}:9000"]
    volumes: ["node2:/data", /var/tmp]

  node3:
    <<: *node
    depends_on: [node1]
    hostname: node3
    ports: ["${BALLAST_S3_PORT_3:-9002}:9000"]
    volumes: ["node3:/data", /var/tmp]

volumes:
  node1:
  node2:
  node3:
