# docs/operating/KUBERNETES.md explains how to install, grow, shrink and upgrade a cluster.

# The image of `make image`, in a registry that the nodes reach: registry.example.com/flotilla:1.2.0. Required.
image: ""
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# Brokers. Run `flotilla cluster decommission` for the highest ids before you lower this number.
replicas: 3

# The racks of brokers 1, 2, 3 and so on. Other brokers take the zone of their node, from Kubernetes 1.35 on.
# The list places no pod, so name the zones in which the volumes are. config.rack wins over both.
racks: []

# Names of three Secrets in the release's namespace. All are required, unless insecure is true.
secrets:
  # TLS between brokers: ca.pem, and brokerN.pem and brokerN.key of every broker, from `flotilla cert`.
  brokers: ""
  # TLS for clients and the admin port: tls.crt, tls.key and ca.crt.
  listener: ""
  # password: the first password of the user admin. token: bearer tokens for monitoring.
  admin: ""

# Runs without TLS and logins. Every pod that reaches a broker may then read, write and delete everything.
insecure: false

# Mechanisms by which clients log in.
sasl: [SCRAM-SHA-512, SCRAM-SHA-256]

# Serves the schema registry at port 8081 of the Service, with the TLS and logins of clients.
schemaRegistry: false

# Keys of the broker's config file (docs/reference/CONFIG.md). They win over these defaults of the chart:
#   cluster_name: NAMESPACE.NAME; it cannot change later
#   peer_allow: every address, because pods get new ones
#   authorization: true and first_admin: admin, unless insecure is true
config:
  # A broker without a CPU limit would start a shard for every processor of its node.
  shards: 2

# The volume of each broker. Kubernetes lets no upgrade change these values.
storage:
  size: 20Gi
  # Empty: the cluster's default class.
  className: ""

# Further volumes, mounts and environment variables of every broker, as in a pod's spec. For the keys of a bucket:
#   extraVolumes:
#     - {name: bucket, secret: {secretName: flotilla-bucket, defaultMode: 288}}
#   extraVolumeMounts:
#     - {name: bucket, mountPath: /etc/flotilla/bucket, readOnly: true}
#   config:
#     archive_credentials_file: /etc/flotilla/bucket/credentials
# The mode 288 is 0440. Avoid subPath, with which the kubelet does not renew a file.
# An archive in a directory needs one ReadWriteMany claim for all brokers.
extraVolumes: []
extraVolumeMounts: []
extraEnv: []

# The memory budget of a broker is three quarters of its memory limit, or else of its request.
resources:
  requests:
    cpu: "1"
    memory: 1Gi

# A deleted pod waits until the cluster can spare its broker, for up to this time less 30 seconds.
terminationGracePeriodSeconds: 120

# A Service for each broker, for clients outside Kubernetes.
external:
  # Brokers advertise POD.DOMAIN:9094 to these clients. Empty: no such Services.
  domain: ""
  type: LoadBalancer
  annotations: {}

# true leaves user, group and fsGroup of the pods to the platform, as OpenShift demands. Otherwise all are 9092.
platformAssignsUser: false

# false lets brokers share a node, whose loss can then stop the cluster.
oneBrokerPerNode: true
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
podLabels: {}

# The DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local
