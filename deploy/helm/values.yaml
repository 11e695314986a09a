# docs/kubernetes.md explains how to install, scale and upgrade.

# A released chart names its image. For the chart in a clone, build deploy/Dockerfile and push it to your registry.
image:
  repository: ""
  # Defaults to the chart's appVersion.
  tag: ""
  # Replaces the tag, as in sha256:….
  digest: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# Pod NAME-N is node N, from 1. Raising this restarts no pod.
replicas: 3
# Broker processes in each pod, to use several cores: a number, or auto, which follows the pod's limits
# and, without them, the machine. Give each 1.5 cores and 1 GiB in `resources`. See docs/multi-core.md.
brokers: 1
# The first pods are also controllers. Fixed at installation.
controllers: 3
# To lower `replicas`, run `varve cluster decommission ID` for each node above it and list the ids here.
decommissioned: []
# Fixed at installation. Defaults to a hash of the namespace and the name.
clusterId: ""
# The name of the StatefulSet and of the bootstrap Service. Defaults to RELEASE-varve, or to the
# release's name if that contains "varve".
fullnameOverride: ""
clusterDomain: cluster.local

# Allows a cluster without TLS or without logins. Anyone who reaches it can then read and change all data.
insecure: false

tls:
  # A Secret with ca.crt, and either node-ID.crt and node-ID.key for each node, or tls.crt and tls.key
  # for all. Nodes reload it when it changes.
  secretName: ""
  # Has cert-manager issue that Secret, as in { name: varve-ca, kind: Issuer }. The issuer must provide ca.crt.
  issuerRef: {}
  # Lets a client certificate from the same CA log in, as the user in its common name.
  clientCertificates: false

superUser:
  name: admin
  # A Secret with the password. Turns on logins and ACLs. The password applies while the cluster has no users.
  secretName: ""
  passwordKey: password

# Server settings by their dotted keys (docs/reference/settings.md), as in `num.partitions: 6`. A change restarts
# the pods one by one.
settings: {}

# How long a stopping node waits until it is safe to stop, and for its requests. It then has 180 s to
# close its logs before Kubernetes kills it.
shutdownGraceSeconds: 120
# How long a restarted pod must be ready before the next one stops. DNS caches may hold its old address for 30 s.
minReadySeconds: 30

# The HTTP API and the console, on port 8080 of the bootstrap Service.
gateway:
  enabled: false

# Any of mqtt (port 1883), nats (4222), redis (6379), zeromq (5555), amqp (5672), stomp (61613), sqs (9324),
# pubsub (8085), pulsar (6650), registry (18081) and management (15672), on the bootstrap Service and the external
# ones, where pulsar has port 6652. zeromq has no TLS, and needs `insecure`. The setting gateway.routes chooses the
# topics of subjects.
protocols: []

# A Service per node for clients outside Kubernetes, with port 7072 for the SDK, 9094 for Kafka and 6652 for Pulsar.
# {id} stands for the node's id. Each further broker of a pod adds 100 to these ports, and to node ports.
external:
  enabled: false
  # LoadBalancer, NodePort, or ClusterIP behind a TCP proxy of your own.
  type: LoadBalancer
  # The name that clients dial, as in varve-{id}.example.com. With NodePort it defaults to the machine's IP address.
  host: ""
  # With NodePort, node N gets these ports plus N.
  nodePortBase:
    grpc: 30700
    kafka: 30900
    pulsar: 30600
  annotations: {}
  loadBalancerSourceRanges: []

# Fixed at installation; docs/kubernetes.md says how to enlarge the volumes.
storage:
  size: 20Gi
  # Empty selects the default class.
  className: ""

# The memory limit also bounds the page cache, from which consumers and followers read.
# A CPU limit would stall the event loop whenever the pod is throttled.
resources:
  requests:
    cpu: 500m
    memory: 2Gi
  limits:
    memory: 2Gi

placement:
  # The label of the Kubernetes node that becomes broker.rack, and over which pods are spread. Empty disables both.
  zoneLabel: topology.kubernetes.io/zone
  # Reads that label through the API, which needs a ClusterRole. From Kubernetes 1.35 pods have the
  # default label themselves, and this can be false.
  readNode: true
  # `required` leaves a pod pending rather than put it in a fuller zone, or on a machine that has one.
  zoneSpread: preferred
  hostSpread: preferred
  nodeSelector: {}
  nodeAffinity: {}
  tolerations: []
  priorityClassName: ""

# Lets a node drain evict one pod at a time.
disruptionBudget:
  enabled: true

# Timing only. A node responds to /livez from its start, also while it recovers or waits for its peers.
probes:
  startup: { periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 150 }
  liveness: { periodSeconds: 10, timeoutSeconds: 10, failureThreshold: 6 }
  readiness: { periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 3 }

monitoring:
  # These two need the Prometheus Operator. `labels` must match its selectors.
  serviceMonitor:
    enabled: false
    interval: 30s
    # With logins: a Secret with the `username` and `password` of a user who may describe the cluster.
    secretName: ""
    labels: {}
  alerts:
    enabled: false
    # Names of alerts to leave out.
    disabled: []
    labels: {}
  # A ConfigMap for Grafana's dashboard sidecar.
  dashboard:
    enabled: false
    labels:
      grafana_dashboard: "1"

# A CronJob that runs `varve backup create`, if `url` is set. See docs/backup.md.
backup:
  # s3://bucket/prefix, or file:///backups with `claimName`.
  url: ""
  schedule: "0 * * * *"
  keep: 24
  # As in [--throttle, 50MB/s, --store, endpoint=http://minio:9000].
  args: []
  # As for AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY from a Secret, if the pods have no role.
  env: []
  # A PersistentVolumeClaim, which is mounted at /backups.
  claimName: ""
  resources:
    requests:
      cpu: 100m
      memory: 512Mi

# A hook Job that runs `varve mirror create`, if `from` is set. See docs/kubernetes.md#mirror-another-cluster.
mirror:
  # Every broker of the source, as HOST, HOST:PORT or *.DOMAIN. A change rolls the pods.
  allowedHosts: []
  name: source
  # kafka://HOST:PORT or varve://HOST:PORT. Clear it after the promotion.
  from: ""
  # From Varve, "*" makes a standby.
  topics: "*"
  acls: false
  schemas: false
  # An upgrade only updates a mirror that exists. Set this for the one upgrade that adds a mirror.
  createOnUpgrade: false
  login:
    user: ""
    # A Secret with that user's password.
    secretName: ""
    passwordKey: password
    mechanism: SCRAM-SHA-256
  tls:
    # Implied by either Secret.
    enabled: false
    # A Secret with ca.crt, to trust instead of the public CAs.
    caSecretName: ""
    # A Secret with tls.crt and tls.key, for a source that wants a client certificate.
    certSecretName: ""
  resources:
    requests:
      cpu: 100m
      memory: 256Mi

# On OpenShift, set the three ids to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  # Otherwise every start changes the owner of every file.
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
serviceAnnotations: {}
# As for eks.amazonaws.com/role-arn, which gives the pods a role for remote.storage.url.
serviceAccountAnnotations: {}
# Sidecars, which can share extraVolumes with the node. Their securityContext defaults to its own.
extraContainers: []
# As for AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY from a Secret, if the pods have no role.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
