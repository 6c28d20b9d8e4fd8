# See docs/guide/kubernetes.md. values.schema.json rejects unknown keys.

# The number of members. Change it with "helm upgrade", never with "kubectl scale".
replicas: 3

image:
  repository: hexkeep
  # The default is the chart's appVersion.
  tag: ''
  # A digest, such as sha256:..., replaces the tag.
  digest: ''
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The name of the StatefulSet. The default is RELEASE-hexkeep, or RELEASE if that contains "hexkeep".
fullnameOverride: ''
# Cannot be changed after the installation.
clusterDomain: cluster.local
# Listen on IPv6, for pods without an IPv4 address.
ipv6: false

# Cannot be changed after the installation.
persistence:
  size: 10Gi
  # The default is the cluster's default class.
  storageClass: ''

# A member uses little more than one core. It sizes itself to limits.memory, which should be at least 256Mi,
# and 384Mi with logins, encryption and backups.
resources:
  requests:
    cpu: 500m
    memory: 1Gi

# How long history is kept before it is compacted. '' keeps it until a client compacts, as Kubernetes' API server does.
# Compaction waits for an interrupted backup or standby while the quota has room. Compaction settings in extraArgs or
# extraEnv replace this.
historyRetention: 1h

# Whether the oldest history is compacted early if it would otherwise fill the quota and stop all writes. auto: unless
# the retention is empty or 0. An image of 0.5.0 ignores this.
compactBeforeQuota: auto

# More flags of kvd, such as --log-level=debug.
extraArgs: []

# How long a terminating member may keep serving while it waits for its removal, or while a quorum depends on it.
# It must cover the time that kubelets need to update a mounted ConfigMap, by default up to 90 seconds.
leaveTimeoutSeconds: 180

# Starts the pods without kvd, so that kvctl can work on their volumes. The cluster is down meanwhile.
# Delete all pods after each change of this value, because a rolling update needs a quorum.
maintenance: false

# After most volumes are lost: the name of a pod that still has its data, such as hexkeep-2. It becomes a cluster of its
# own with --force-new-cluster, and the empty pods join it. Writes that it lacks are LOST, and their revisions are
# skipped. Never set this while the cluster has a quorum. Delete all pods after setting it, and unset it when they
# are ready.
recoverFrom: ""

zone:
  # Where --zone comes from:
  #   podLabel  the pod's label, which Kubernetes 1.35 and later copy from the node
  #   node      the node's label, read by an init container; this creates a ClusterRole that can get nodes
  #   auto      podLabel if the Kubernetes version and the label allow it, otherwise node
  #   none      members have no zone
  from: auto
  label: topology.kubernetes.io/zone

# How the scheduler spreads the pods: preferred, required or none.
spread:
  zones: preferred
  nodes: preferred

joinToken:
  # A Secret with the key "token". Without one, and without peer TLS, the chart generates a token.
  existingSecret: ''

tls:
  client:
    enabled: false
    # A Secret with tls.crt, tls.key and ca.crt. Without one, cert-manager issues the certificate.
    existingSecret: ''
    # The cert-manager issuer, such as {kind: ClusterIssuer, name: internal}. The default is a CA of this release.
    issuerRef: {}
    # More names for the certificate that cert-manager issues.
    extraDnsNames: []
    # Accept only clients with a certificate from ca.crt.
    requireCertificates: false
  peer:
    # Cannot be changed after the installation.
    enabled: false
    # A Secret with tls.crt, tls.key and ca.crt. Without one, cert-manager issues the certificate from a separate CA.
    existingSecret: ''

auth:
  enabled: false
  # A Secret with the key "password": the initial password of the user root.
  existingSecret: ''

encryption:
  # A Secret with the key "key". It encrypts the volumes, the backup and snapshots. Keep a copy outside of Kubernetes.
  existingSecret: ''
  # Leaves the backup and snapshots unencrypted.
  plaintextCopies: false

backup:
  enabled: false
  # Set either s3.url or existingClaim.
  s3:
    # s3://BUCKET/FOLDER
    url: ''
    endpoint: ''
    # A Secret with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and, if needed, AWS_REGION.
    # Leave it empty to use the role of the service account, the pod or the node.
    existingSecret: ''
  # A PersistentVolumeClaim that all pods can mount (ReadWriteMany).
  existingClaim: ''
  # A Secret with the key "key". It encrypts the backup in place of encryption.existingSecret.
  encryptionSecret: ''
  fullInterval: 6h
  retention: 168h

service:
  type: ClusterIP
  annotations: {}

serviceAccount:
  # For example eks.amazonaws.com/role-arn, which gives the backup an IAM role.
  annotations: {}

networkPolicy:
  # Only members may connect to the peer port.
  enabled: true
  # The peers of a NetworkPolicy that may connect to the client port. Empty allows all.
  clients: []

podDisruptionBudget:
  enabled: true

# Both need the Prometheus Operator. The labels are those by which your Prometheus selects such objects.
serviceMonitor:
  enabled: false
  interval: 15s
  labels: {}
prometheusRule:
  # The rules cover all Hexkeep clusters that a Prometheus scrapes, so enable them in one release only.
  enabled: false
  labels: {}

# Runs "kvctl recipe export", whose metrics the alerts on ownership groups, queues, outboxes and sagas need.
recipeExporter:
  enabled: false
  # The key prefixes to search. Empty searches all keys.
  prefixes: []
  # With authentication: a Secret with the keys "username" and "password", of a user who may read the prefixes.
  loginSecret: ''
  # With tls.client.requireCertificates: a Secret with tls.crt and tls.key.
  certificateSecret: ''
  resources:
    requests:
      cpu: 50m
      memory: 128Mi

# On OpenShift the IDs 1000 below are left out, so that the namespace assigns them. With auto, the chart asks the cluster.
# Set true if you render the manifests outside the cluster, or false if the service account may use these IDs.
openshift: auto

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]

podLabels: {}
podAnnotations: {}
priorityClassName: ''
nodeSelector: {}
tolerations: []
affinity: {}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
