# The defaults are three nodes that fit a laptop, without encryption or authentication. See docs/kubernetes.md.

# The number of pods. Each is a broker.
replicas: 3
# So many of them, from pod 0 on, are also controllers. It cannot change after the installation.
controllers: 3

image:
  # Build the image, push it to your registry, and put its name here.
  repository: ringmain
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# The name of the objects. The default is the release's, followed by -ringmain unless it contains that word.
fullnameOverride: ""
# From `ringmain format random-uuid`. The default follows from the namespace and the name. It cannot change.
clusterId: ""
# With "", the pods' names end in .svc.
clusterDomain: cluster.local

# Threads for partitions in each pod. One more runs the controller and the coordinators.
shards: 1
# The broker fits its buffers to the memory limit, which also counts its page cache.
resources:
  requests: {cpu: 250m, memory: 512Mi}
  limits: {memory: 512Mi}
storage:
  # Kubernetes does not let these two change.
  size: 10Gi
  className: ""

# Keys of docs/configuration.md, such as `num.partitions: 6`. They override those of the chart, except that the chart
# adds what the nodes need to lists such as super.users. The first start stores min.insync.replicas in the cluster, so
# change that later with `ringmain config alter`.
config: {}
# Keys whose values the chart does not check, although they appear to lock out clients or nodes.
uncheckedConfig: []
# Helm refuses changes that can delete records or admit somebody, and prints the value that accepts exactly those.
acceptChanges: ""

tls:
  enabled: false
  # A Secret with tls.crt, tls.key and ca.crt. The default is NAME-tls.
  secret: ""
  # With a name here, cert-manager creates and renews that Secret.
  issuerRef: {name: "", kind: Issuer, group: cert-manager.io}
  # The subject of the certificate, by which the nodes know each other. The default is CN=NAME.
  subject: ""

# Clients log in with SCRAM, and may do what the ACLs allow. It needs TLS.
auth:
  enabled: false
  superUsers: []

# The four lists of `ringmain apply` (docs/apply.md), which runs after each installation and upgrade.
topics: []
# A user names its password as `passwordSecret: {name: SECRET, key: KEY}`.
users: []
acls: []
quotas: []
# Limits pruning to names with these prefixes. It has no default, because an empty map prunes nothing.
# managedPrefixes: {topics: [shop.], groups: [shop-]}
# The text of a file for that command, as from `--set-file applyFile=cluster.yaml`. A list can be in it or above, not in both.
applyFile: ""
# Further options of that command, such as ["--prune=acls,quotas"]. Pruning users or topics also needs "--yes", which
# confirms every change that deletes records.
applyOptions: []
# Helm runs a hook only when all pods are ready. Set false if a parent chart's pods wait for their topics or users.
applyAsHook: true

jobs:
  # Of all three jobs, and of their pods. A sidecar can keep a job from ending; see docs/kubernetes.md.
  annotations: {}
  podAnnotations: {}
  podLabels: {}
  # The default is a request of 50m and 64Mi, and a limit of 256Mi.
  resources: {}
  # Of one job, for example Argo CD's hook or sync wave. checkSize runs before an upgrade, and the other two after it.
  checkSize: {annotations: {}}
  apply: {annotations: {}}
  unregister: {annotations: {}}

# Mirrors into this cluster (docs/mirroring.md), such as {name: site-a, secret: site-a, processes: 2}. The default is one
# process, and 0 pauses a mirror. The Secret has the key mirror.properties, and its other keys are files in the working
# directory. With TLS, this cluster's authority is in /etc/kafka/tls/ca.crt. With auth, add the mirror's user and ACLs above.
mirrors: []
# Of each process.
mirrorResources:
  requests: {cpu: 100m, memory: 256Mi}
  limits: {memory: 512Mi}

# A Service for each pod, for clients outside the cluster.
external:
  enabled: false
  type: NodePort
  # With NodePort, pod N gets this port plus N. With LoadBalancer, every pod has port 9095.
  firstNodePort: 31090
  # Pods advertise POD.DOMAIN. LoadBalancer needs it, and its Services are annotated for ExternalDNS.
  domain: ""
  # Or, with NodePort, this name for all pods. Without either, each advertises the address of its machine.
  host: ""
  annotations: {}
  # Only with LoadBalancer.
  loadBalancerSourceRanges: []

# Only the release's pods reach the ports between nodes.
networkPolicy:
  enabled: false
  # Who may reach the Kafka port and the HTTP port, as the `from` of a rule. Empty means everybody.
  clients: []
  http: []

zones:
  # Spreads the pods evenly over the zones, and makes each pod's zone its broker.rack. It adds a ClusterRole to read nodes.
  enabled: false
  label: topology.kubernetes.io/zone
# Whether pods run on separate machines: preferred or required.
antiAffinity: preferred

monitoring:
  # These two need the Prometheus Operator.
  podMonitor: false
  rules: false
  # A ConfigMap for Grafana's sidecar.
  dashboard: false
  labels: {}
  # With auth, the password of the user `prometheus`, which the chart creates.
  passwordSecret: {name: "", key: password}

# Of the nodes, the mirrors and the jobs. Without create or a name they have the namespace's default, except that
# zones.enabled creates one for the nodes.
serviceAccount:
  create: false
  # With create, the default is the name of the other objects. Without it, the account must exist.
  name: ""
  # Such as the role of a cloud's workload identity.
  annotations: {}
  # Whether the pods get a token for the Kubernetes API. Ringmain does not need one.
  automountToken: false

# Where the cluster assigns user ids, as OpenShift does, set runAsUser and fsGroup to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  # If the runtime's profile forbids io_uring, the brokers use epoll.
  seccompProfile: {type: RuntimeDefault}

terminationGracePeriodSeconds: 30
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
# Of the broker's container, for example with the credentials of tiered storage.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
