# Runs ipvland and installs its CNI plugin on every Kubernetes node. After 'kubectl apply -f ipvland.yaml', create the
# cluster and the Secret ipvland-join as described in host/manual/kubernetes.md. Requires Kubernetes 1.30 or later.
apiVersion: v1
kind: ConfigMap
metadata:
  name: ipvland
  namespace: kube-system
data:
  ipvland.conf: |
    # Shared by all hosts. The DaemonSet sets each host's name and address. See hocon/reference.conf for all settings.
    ipvland {
      # From the Secret ipvland-join: the address of a cluster host and a join token.
      cluster.join-file = "/etc/ipvland/join"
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
  # Update one host at a time. Containers stay connected, because links, addresses and routes remain in the kernel and
  # the new pod adopts them. Containers that start or stop during the update are delayed briefly.
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: { maxUnavailable: 1 }
  template:
    metadata:
      labels: { app.kubernetes.io/name: ipvland }
    spec:
      priorityClassName: system-node-critical
      nodeSelector: { kubernetes.io/os: linux }
      # Also run on NotReady nodes, which need a network plugin to become ready.
      tolerations: [{ operator: Exists }]
      hostNetwork: true
      # Required to find container network namespaces by PID.
      hostPID: true
      # ipvland does not use the Kubernetes API. Service links would add variables that it could mistake for settings.
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 20
      initContainers:
        - name: install-cni
          image: &image ipvland:0.11.0
          args: [install-cni, --networks, /networks]
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            # On some distributions, the plugin directory belongs to another user.
            capabilities: { drop: [ALL], add: [DAC_OVERRIDE] }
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
            - name: IPVLAND_CLUSTER_ADVERTISE
              valueFrom: { fieldRef: { fieldPath: status.hostIP } }
          # The daemon responds only after replaying its journal, which can be slow with thousands of containers.
          startupProbe:
            httpGet: &live { host: 127.0.0.1, port: 7440, path: /livez }
            periodSeconds: 1
            failureThreshold: 300
          # Fails only if a restart would help. Unreachable peers and kernel errors do not affect it.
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
          # See host/systemd/ipvland.service for why each capability is required.
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            appArmorProfile: { type: Unconfined }
            capabilities:
              drop: [ALL]
              add: [NET_ADMIN, SYS_ADMIN, SYS_PTRACE, DAC_OVERRIDE, CHOWN, FOWNER, NET_BIND_SERVICE, NET_RAW,
                    NET_BROADCAST]
          volumeMounts:
            - { name: config, mountPath: /etc/ipvland }
            - { name: data, mountPath: /var/lib/ipvland }
            - { name: run, mountPath: /run/ipvland }
            # Propagation makes namespaces created after the pod starts visible inside it.
            - { name: netns, mountPath: /run/netns, mountPropagation: HostToContainer }
            - { name: machine-id, mountPath: /etc/machine-id, readOnly: true }
      volumes:
        - name: config
          projected:
            defaultMode: 0400
            sources: [{ configMap: { name: ipvland } }, { secret: { name: ipvland-join, optional: true } }]
        - name: networks
          configMap: { name: ipvland-networks, optional: true }
        - name: data
          hostPath: { path: /var/lib/ipvland, type: DirectoryOrCreate }
        - name: run
          hostPath: { path: /run/ipvland, type: DirectoryOrCreate }
        - name: netns
          hostPath: { path: /run/netns, type: DirectoryOrCreate }
        # The runtime's CNI plugin directory. Use /usr/lib/cni for Debian's containerd package.
        - name: cni-bin
          hostPath: { path: /opt/cni/bin, type: DirectoryOrCreate }
        - name: cni-conf
          hostPath: { path: /etc/cni/net.d, type: DirectoryOrCreate }
        - name: machine-id
          hostPath: { path: /etc/machine-id, type: File }

# To use ipvland as the cluster's only pod network, uncomment this ConfigMap and set the subnets to kube-proxy's
# clusterCIDR. Remove the IPv6 range on an IPv4-only cluster.
# ---
# apiVersion: v1
# kind: ConfigMap
# metadata: { name: ipvland-networks, namespace: kube-system }
# data:
#   10-pods.conflist: |
#     { "cniVersion": "1.0.0", "name": "pods", "plugins": [ {
#         "type": "ipvland", "mode": "l3s", "nat": true, "capabilities": { "portMappings": true },
#         "ipam": { "type": "ipvland",
#           "ranges": [ [{ "subnet": "10.244.0.0/16" }], [{ "subnet": "fd00:244::/64" }] ] } } ] }
