# SPDX-License-Identifier: Apache-2.0
# docs/operations/kubernetes.md explains the procedures.

# Required. A published chart names the image of its release.
image: ""
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# 1, or at least 3. Before lowering it, run `ballast machine remove` for the pods that will go.
replicas: 3
# Whether a single empty pod creates a store. With tools that use `helm template`, set it to false when you add pods.
bootstrapAlone: true
# OnDelete: an upgrade restarts no pod, and applies to each when it is evicted or deleted.
updateStrategy: RollingUpdate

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

# The store's own service account, for Vault's Kubernetes login (docs/operations/security.md#protect-stolen-disks).
serviceAccount:
  name: ""  # empty: the store's name with `create`, and otherwise the namespace's default
  create: false
  mountToken: false

# Pods that get S3 credentials from their service account (docs/s3/sso.md#kubernetes-service-accounts).
serviceAccountAccess:
  audience: ballast
  rules: []  # such as [{namespace: shop, name: web, policies: [readwrite]}]

# An upgrade cannot change these.
storage:
  size: 100Gi        # of each data volume
  className: ""      # empty: the default class
  volumes: 1         # data volumes for each pod
  existingClaim: ""  # the first data volume of a single pod; MinIO's data on it is converted
  subPath: ""        # the directory of each data volume to use; empty: all of it
  metadata:
    size: ""         # empty: the metadata is on the data volumes
    className: ""

service:
  type: ClusterIP
  port: 9000
  annotations: {}
# For S3. The first host without a wildcard is also the address in shared links.
ingress:
  enabled: false
  className: ""
  hosts: []
  tls: []  # as in an Ingress
  annotations: {}

console:
  pod: 0  # the number of the pod behind the Service; pods do not share logins
  service:
    type: ClusterIP
    port: 9001
    annotations: {}
  ingress:
    enabled: false
    className: ""
    hosts: []
    tls: []
    annotations: {}

shutdown:
  delaySeconds: 8     # a stopping pod accepts requests until the Service has dropped it
  timeoutSeconds: 25  # and then lets transfers finish

# After a majority of the volumes is lost for good: `ask`, and then the code that a restarted pod logs.
recover: ""
# The node ids of locked-out pods that are to join again. Their logs name them.
rejoin: []

# The pods' user and group id, or `platform` where those are assigned, as on OpenShift.
userId: 10001
# These fields replace the chart's own.
podSecurityContext: {}
containerSecurityContext: {}
podLabels: {}
podAnnotations: {}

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
# The names `data`, `tmp` and `provision` are taken, and `data2` and so on and `metadata` if `storage` has them.
extraVolumes: []
extraVolumeMounts: []
