# The image from host/image/build, as one reference such as registry.example/ipvland:2.0.0, or in parts:
#   image:
#     repository: ipvland
#     tag: ""          # Default: the chart's version
#     pullPolicy: ""   # Default: that of Kubernetes
image:
imagePullSecrets: []

# Default: the namespace of an existing installation, or else the release's. The namespace 'default' means kube-system.
namespaceOverride: ""

podNetwork:
  # auto: ipvland is the pod network, unless its cluster was created with 'cluster init' or from files.
  # false: another plugin is, as with Multus. Configurations in the ConfigMap ipvland-networks take precedence.
  enabled: auto
  # Default: the subnets that the cluster publishes, and otherwise 10.244.0.0/16.
  subnets: []
  # The options of 'ipvlanctl network create'. Like the subnets, they apply when the network is created.
  # A stricter 'policy' and 'encrypted: "on"' also apply later.
  options:
    parent: auto
    nat: "on"
    # vepa sends the traffic between the pods of a node through kube-proxy. Nodes of version 1.2 also need the mode.
    ipvlan_mode: l3
    ipvlan_flag: vepa
    # Add "within_rack: tunnel" if the network between the nodes checks source addresses, as clouds do.

# Enforces NetworkPolicies in the network 'pods'. ipvland may then read all pods.
networkPolicy: true

# The container runtime's directories. Debian's containerd package uses /usr/lib/cni.
cni:
  binDir: /opt/cni/bin
  confDir: /etc/cni/net.d

# Keeps a copy of the CA key in the Secret ipvland-ca.
caBackup: true

# Only for an installation that is configured with files: the Secret with ca.pem, NODE.pem and NODE.key.
certificateSecret: ""

# Further settings as environment variables, such as IPVLAND_LOG_LEVEL: DEBUG.
env: {}

# A daemon peaks at 178 MiB and idles at up to 40m in the largest benchmarks: 150 nodes, or 20,000 pods.
resources:
  requests: { cpu: 50m, memory: 192Mi }

priorityClassName: system-node-critical
nodeSelector:
  kubernetes.io/os: linux
affinity: {}
# ipvland must run on NotReady nodes, which need a network plugin to become ready, and on nodes that it has tainted.
tolerations:
  - operator: Exists
podAnnotations: {}
podLabels: {}

updateStrategy:
  type: RollingUpdate
  rollingUpdate:
    # A node that is down counts as unavailable, so with 1 it stops the update.
    maxUnavailable: 1

metrics:
  # Serves /metrics, and the pods' counters at /v1/traffic/metrics, on each node's address, without TLS or
  # authentication.
  enabled: false
  port: 7442
  # These need the Prometheus Operator. It selects them by their labels, such as "release: prometheus".
  podMonitor:
    enabled: false
    labels: {}
    # Default: that of Prometheus.
    interval: ""
  prometheusRule:
    enabled: false
    labels: {}

# The Job that clears the nodes' conditions and taints after 'helm uninstall', and its time limit.
# auto: only for Helm and Argo CD, which run it as a hook. kubectl would run it at the installation.
uninstallJob: auto
uninstallDeadlineSeconds: 120
