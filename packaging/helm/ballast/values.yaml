# SPDX-License-Identifier: Apache-2.0

# Required. No image is published: build one with `docker build` and push it to your registry.
image: ""
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# At least 3. Before lowering it, run `ballast node remove` for the pods that will go.
replicas: 3

# The name of a Secret with the keys cluster-secret, access-key and secret-key.
existingSecret: ""
# Without existingSecret, the chart creates the Secret from these values. The secrets have no defaults.
clusterSecret: ""  # at least 16 characters
accessKey: admin
secretKey: ""      # at least 8 characters

# Buckets to create if they are missing.
buckets: []

# Buckets with their settings, policies, groups, users and keys, in the format of docs/operations/provisioning.md.
# A user or key can take its secret from an existing Secret, with `secretKeyRef: {name: NAME, key: KEY}`.
provision: {}

storage:
  size: 100Gi
  className: ""  # empty: the default class

service:
  type: ClusterIP
  port: 9000

# Prometheus metrics on a port of each pod, without authentication. No Service exposes them.
metrics:
  enabled: true
  port: 9740

# required: no two pods share a value of topologyKey. preferred: they may, and then fail together.
antiAffinity: required
topologyKey: kubernetes.io/hostname

clusterDomain: cluster.local
# Buffers and caches follow limits.memory (at least 256Mi), and threads limits.cpu. Without limits they follow the node.
resources:
  requests:
    cpu: 250m
    memory: 512Mi
nodeSelector: {}
tolerations: []

# More environment variables for ballastd, as in a container's `env`. With BALLASTD_TLS_CERTIFICATE, the probes use HTTPS.
extraEnv: []
# More volumes, such as certificates and key files, as in a pod's `volumes` and a container's `volumeMounts`.
# The names `data`, `tmp` and `provision` are taken. docs/operations/cluster.md has an example.
extraVolumes: []
extraVolumeMounts: []
