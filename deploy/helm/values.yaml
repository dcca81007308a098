image:
  # Required: where you pushed the image of deploy/docker/Dockerfile.
  repository: ""
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

secret:
  # Required: the name of a Secret whose key tandem.secret has the file from `tandem secret new`. Fixed at installation.
  existing: ""

# 1, 3, 5 or 7. Fixed at installation.
voters: 3
# Whether the voters form a new cluster, once. With false, they wait for a restored backup, and need no Kubernetes API.
bootstrap: true
# Nodes that store all messages but do not vote.
readReplicas: 0

# With gateway.nats, the release has stateless gateways for an existing NATS instead of a cluster: see docs/operate/gateway.md.
# They also require env.TANDEM_SERVER_SIZE: the max_file_store of the smallest NATS server, such as 100GiB.
gateway:
  # For example, [nats://tandem:PASSWORD@nats.messaging.svc:4222]. The chart stores the URLs in a Secret.
  nats: []
  # Required with nats: 1 to 256. It can't be changed later.
  partitions: 0
  replicas: 2

# "required" gives each voter its own machine. "preferred" also works with fewer machines, as in kind or minikube.
spread: required
# With OnDelete, a pod gets new settings only when you delete it.
updateStrategy: RollingUpdate

# Each node's volume. Fixed at installation.
storage:
  size: 10Gi
  # Default: the cluster's default storage class.
  className: ""

# A node derives its memory budget from the memory limit. A CPU limit would delay heartbeats.
resources:
  requests: { cpu: 250m, memory: 1Gi }
  limits: { memory: 1Gi }

service:
  type: ClusterIP
  annotations: {}
# Additional names for the nodes' certificates, such as that of a load balancer.
hosts: []
clusterDomain: cluster.local

# Identity providers by their short names: see docs/operate/identity-providers.md. For example:
#   staff:
#     issuer: https://login.example.com/realms/main
#     grants: ["post:user/{sub} to-prefix:user/ receive:user/{sub}"]
#     grantsIf: { groups=operators: admin }
# Optional: keys (the URL or file of the key set) and ca (a PEM file). Mount files with extraVolumes.
providers: {}
# Required with providers: the claim aud of their tokens.
audiences: []

# Other options of `tandem serve` or `tandem-gateway`, such as TANDEM_RETAIN_AGE: 7d or
# TANDEM_QUOTA_PER_SUBJECT: stored=1GiB,keys=50000.
env: {}
# /readyz?exclude=leader keeps serving stale reads while there is no primary.
readinessPath: /readyz

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
podAnnotations: {}
nodeSelector: {}
tolerations: []
# For example, a certificate for TANDEM_TLS_CERT.
extraVolumes: []
extraVolumeMounts: []
