# Runs ipvland on each node of a Kubernetes cluster, and installs its CNI plugin there. Before the first
#
#   kubectl apply -f ipvland.yaml
#
# put addresses of your nodes into the seeds below, and make a Secret with the certificates: host/manual/kubernetes.md.
apiVersion: v1
kind: ConfigMap
metadata:
  name: ipvland
  namespace: kube-system
data:
  ipvland.conf: |
    # The same for all hosts: their names, addresses and certificates come from the DaemonSet. hocon/reference.conf has
    # all settings.
    ipvland {
      cluster {
        # Where hosts look for each other: the addresses of two or three nodes that are always there. The first of them
        # founds the cluster and, while registry is auto, runs its registry.
        seeds = ["10.0.0.1:4053", "10.0.0.2:4053", "10.0.0.3:4053"]
        registry = auto
      }
    }
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: ipvland
  namespace: kube-system
  labels: { app.kubernetes.io/name: ipvland }
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: ipvland }
  # One host after the other. Containers keep their network while the pod is replaced: links, addresses and routes are
  # the kernel's, and the next pod takes them over. Containers that start or end meanwhile wait a moment.
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: { maxUnavailable: 1 }
  template:
    metadata:
      labels: { app.kubernetes.io/name: ipvland }
    spec:
      priorityClassName: system-node-critical
      nodeSelector: { kubernetes.io/os: linux }
      # Also on nodes that are not ready: without a network they will not be.
      tolerations: [{ operator: Exists }]
      hostNetwork: true
      # To find the containers' network namespaces also by their processes.
      hostPID: true
      # It asks nothing of Kubernetes. Service links would be environment variables that look like settings.
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 20
      initContainers:
        - name: install-cni
          image: &image ipvland:0.10.0
          args: [install-cni, --networks, /networks]
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: cni-bin, mountPath: /opt/cni/bin }
            - { name: cni-conf, mountPath: /etc/cni/net.d }
            - { name: networks, mountPath: /networks }
      containers:
        - name: ipvland
          image: *image
          env:
            - name: IPVLAND_HOST_NAME
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            - name: IPVLAND_CLUSTER_BIND
              valueFrom: { fieldRef: { fieldPath: status.hostIP } }
            - name: IPVLAND_SECURITY_TLS_CA
              value: /etc/ipvland/ca.pem
            - name: IPVLAND_SECURITY_TLS_CERTIFICATE
              value: /etc/ipvland/$(IPVLAND_HOST_NAME).pem
            - name: IPVLAND_SECURITY_TLS_KEY
              value: /etc/ipvland/$(IPVLAND_HOST_NAME).key
          # A journal of many thousand containers takes its time at the start; the node answers when it is through.
          startupProbe:
            httpGet: &live { host: 127.0.0.1, port: 7440, path: /livez }
            periodSeconds: 1
            failureThreshold: 300
          # Fails only where a restart helps: not because other hosts cannot be reached, or the kernel refuses something.
          livenessProbe:
            httpGet: *live
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          # Whether new containers can be connected on this host. `kubectl describe pod` shows the reason.
          readinessProbe:
            httpGet: { host: 127.0.0.1, port: 7440, path: /readyz }
            periodSeconds: 5
          resources:
            requests: { cpu: 50m, memory: 128Mi }
          # What it needs of root, and what each is for: host/systemd/ipvland.service.
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            appArmorProfile: { type: Unconfined }
            capabilities:
              drop: [ALL]
              add: [NET_ADMIN, SYS_ADMIN, SYS_PTRACE, DAC_OVERRIDE, CHOWN, FOWNER, NET_BIND_SERVICE, NET_RAW]
          volumeMounts:
            - { name: config, mountPath: /etc/ipvland }
            - { name: data, mountPath: /var/lib/ipvland }
            - { name: run, mountPath: /run/ipvland }
            # Namespaces that the runtime makes later are to be seen in here, too.
            - { name: netns, mountPath: /run/netns, mountPropagation: HostToContainer }
            - { name: machine-id, mountPath: /etc/machine-id, readOnly: true }
      volumes:
        - name: config
          projected:
            defaultMode: 0400
            sources: [{ configMap: { name: ipvland } }, { secret: { name: ipvland-certs } }]
        - name: networks
          configMap: { name: ipvland-networks, optional: true }
        - name: data
          hostPath: { path: /var/lib/ipvland, type: DirectoryOrCreate }
        - name: run
          hostPath: { path: /run/ipvland, type: DirectoryOrCreate }
        - name: netns
          hostPath: { path: /run/netns, type: DirectoryOrCreate }
        # Where the container runtime looks for plugins: /usr/lib/cni with Debian's own containerd.
        - name: cni-bin
          hostPath: { path: /opt/cni/bin, type: DirectoryOrCreate }
        - name: cni-conf
          hostPath: { path: /etc/cni/net.d, type: DirectoryOrCreate }
        - name: machine-id
          hostPath: { path: /etc/machine-id, type: File }
