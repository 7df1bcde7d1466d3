# The values of the chart, with their defaults. ../docs/containers.md explains the procedures.

# The number of nodes: 1, 3, 5 or 7. Change it with `helm upgrade`, not with `kubectl scale`. If you
# have shrunk it that way, scale back. If you have grown it, upgrade with the new number.
replicas: 3

# Build the image with ../Dockerfile, and push it to your registry.
image:
  repository: consens
  tag: "" # default: the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

# A Secret whose key `secret` holds the cluster's secret. If empty, the chart generates one, and
# keeps it. Tools that only render the chart, such as Argo CD, need an existing one.
# With an existing one, or with `insecure`, the pods wait for `consens bootstrap` (containers.md).
existingSecret: ""

# true serves everybody, without encryption and without tokens.
insecure: false

# true serves etcd's API on port 2379.
etcd: false

# Tokens by user name. Each has the rights of `consens token add`: read, write, monitor, admin and
# httpsOnly, and its options partial and all. The token is the key `token` of the Secret that
# existingSecret names, or else of the generated Secret NAME-token-USER.
tokens: {}
#  app:
#    read: [config/]
#    write: [app/]

# Further settings, by their variables.
env: {}
#  CONSENS_LOG_LEVEL: debug

# Each node's volume, which cannot be on NFS. A quota limits the data to about 40% of it. Kubernetes
# does not let you change these values later; resize the claims instead.
persistence:
  size: 8Gi
  storageClass: "" # default: that of the cluster

# The data may take 60% of the memory limit.
resources:
  requests:
    cpu: 100m
    memory: 1Gi
  limits:
    memory: 1Gi

# `required` never puts two nodes on one machine; `preferred` does if there are too few.
antiAffinity: preferred
nodeSelector: {}
tolerations: []
priorityClassName: ""
podLabels: {}
podAnnotations: {}

# The pods of Helm's hooks and of backups.
jobs:
  resources:
    requests:
      cpu: 10m
      memory: 32Mi
  podAnnotations: {}

# The pods pass the `restricted` security standard.
# On OpenShift, set runAsUser, runAsGroup and fsGroup to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  seccompProfile:
    type: RuntimeDefault

# For files that `env` names, such as your own certificate.
extraVolumes: []
extraVolumeMounts: []

service:
  type: ClusterIP
  annotations: {}
  # Further host names by which clients know the service, for its certificate.
  names: []
clusterDomain: cluster.local

# Only the nodes may reach the peer port. `clients` restricts the other ports as the `from` of a
# NetworkPolicy does; if it is empty, they are open.
networkPolicy:
  enabled: true
  clients: []

# A CronJob that saves verified backups on a volume of yours. It keeps the newest `keep`, the first
# of each of `keep` days, and one an hour for 24 hours if the schedule makes that many.
backup:
  enabled: false
  schedule: "15 3 * * *"
  keep: 7
  volume: {}
#    persistentVolumeClaim:
#      claimName: backups

# true accepts volumes that are file copies of the originals.
adopt: false

# For the Prometheus Operator. It uses the token `prometheus`, which is added unless `tokens` has it.
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}
  caConfigMap: "" # has the key ca.pem; default: NAME-ca

# NAME, with which the names of all objects begin. Default: RELEASE-consens, or the release's name
# if that contains "consens". It cannot be changed later.
fullnameOverride: ""
