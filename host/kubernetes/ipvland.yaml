# Generated from host/kubernetes/chart. See host/manual/kubernetes.md. Requires Kubernetes 1.30 or later.
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: ipvland
  namespace: kube-system
  labels:
    app.kubernetes.io/name: ipvland
    app.kubernetes.io/version: "2.0.0"
automountServiceAccountToken: false
---
apiVersion: v1
kind: Secret
metadata:
  name: ipvland-ca
  namespace: kube-system
  labels:
    app.kubernetes.io/name: ipvland
    app.kubernetes.io/version: "2.0.0"
---
# The nodes record their cluster here. The manifest sets no data, so applying it again keeps the record.
apiVersion: v1
kind: ConfigMap
metadata:
  name: ipvland-cluster
  namespace: kube-system
  labels:
    app.kubernetes.io/name: ipvland
    app.kubernetes.io/version: "2.0.0"
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: ipvland
  labels:
    app.kubernetes.io/name: ipvland
    app.kubernetes.io/version: "2.0.0"
rules:
  # The policy below limits patches to ipvland's own taints.
  - { apiGroups: [""], resources: [nodes], verbs: [get, list, patch] }
  # For the condition NetworkUnavailable. The policy below limits each pod to its own Node.
  - { apiGroups: [""], resources: [nodes/status], verbs: [patch] }
  - { apiGroups: [authentication.k8s.io], resources: [tokenreviews], verbs: [create] }
  - { apiGroups: [networking.k8s.io], resources: [networkpolicies], verbs: [list, watch] }
  - { apiGroups: [""], resources: [pods, namespaces], verbs: [list, watch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: ipvland
  labels:
    app.kubernetes.io/name: ipvland
    app.kubernetes.io/version: "2.0.0"
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: ipvland }
subjects: [{ kind: ServiceAccount, name: ipvland, namespace: kube-system }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: ipvland
  namespace: kube-system
  labels:
    app.kubernetes.io/name: ipvland
    app.kubernetes.io/version: "2.0.0"
rules:
  - { apiGroups: [""], resources: [configmaps], resourceNames: [ipvland-cluster], verbs: [get, patch] }
  - { apiGroups: [""], resources: [secrets], resourceNames: [ipvland-ca], verbs: [get, patch] }
  # A pod that stops checks whether ipvland is being uninstalled.
  - { apiGroups: [apps], resources: [daemonsets], resourceNames: [ipvland], verbs: [get] }
  # A Node is tainted only if it has no ready ipvland pod.
  - { apiGroups: [""], resources: [pods], verbs: [list] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: ipvland-pod-subnets
  namespace: kube-system
  labels:
    app.kubernetes.io/name: ipvland
    app.kubernetes.io/version: "2.0.0"
rules:
  - { apiGroups: [""], resources: [configmaps], resourceNames: [kubeadm-config, kube-proxy], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: ipvland
  namespace: kube-system
  labels:
    app.kubernetes.io/name: ipvland
    app.kubernetes.io/version: "2.0.0"
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: ipvland }
subjects: [{ kind: ServiceAccount, name: ipvland, namespace: kube-system }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: ipvland-pod-subnets
  namespace: kube-system
  labels:
    app.kubernetes.io/name: ipvland
    app.kubernetes.io/version: "2.0.0"
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: ipvland-pod-subnets }
subjects: [{ kind: ServiceAccount, name: ipvland, namespace: kube-system }]
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: ipvland
  namespace: kube-system
  labels:
    app.kubernetes.io/name: ipvland
    app.kubernetes.io/version: "2.0.0"
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: ipvland }
  # Containers stay connected during an update, because links, addresses and routes remain in the kernel and the new pod
  # adopts them. Containers that start or stop during the update are delayed briefly.
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: { maxUnavailable: 1 }
  template:
    metadata:
      labels:
        app.kubernetes.io/name: ipvland
        app.kubernetes.io/version: "2.0.0"
    spec:
      priorityClassName: system-node-critical
      nodeSelector:
        "kubernetes.io/os": "linux"
      tolerations: [{"operator":"Exists"}]
      hostNetwork: true
      automountServiceAccountToken: false
      # Service links would add variables that ipvland could mistake for settings.
      enableServiceLinks: false
      # Required to find container network namespaces by PID.
      hostPID: true
      serviceAccountName: ipvland
      terminationGracePeriodSeconds: 20
      initContainers:
        - name: install-cni
          image: ipvland:2.0.0
          args: [install-cni]
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            # On some distributions, the plugin directory belongs to another user.
            capabilities: { drop: [ALL], add: [DAC_OVERRIDE] }
          volumeMounts:
            - { name: cni-bin, mountPath: /opt/cni/bin }
      containers:
        - name: ipvland
          image: ipvland:2.0.0
          env:
            - name: IPVLAND_HOST_NAME
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            - name: IPVLAND_CLUSTER_ADVERTISE
              valueFrom: { fieldRef: { fieldPath: status.hostIP } }
            - { name: IPVLAND_KUBERNETES_CREDENTIALS, value: /run/kubernetes }
            - { name: IPVLAND_KUBERNETES_CA_BACKUP, value: "true" }
            - { name: IPVLAND_KUBERNETES_POD_NETWORK, value: "auto" }
            - { name: IPVLAND_KUBERNETES_POD_SUBNETS, value: "" }
            - { name: IPVLAND_KUBERNETES_POD_OPTIONS, value: "ipvlan_flag=vepa,ipvlan_mode=l3,nat=on,parent=auto" }
            - { name: IPVLAND_KUBERNETES_NETWORK_POLICY, value: "true" }
          # The daemon responds only after replaying its journal, which can be slow with thousands of containers.
          startupProbe:
            httpGet: { host: 127.0.0.1, port: 7440, path: /livez }
            periodSeconds: 1
            failureThreshold: 300
          # Fails only if a restart would help. Unreachable peers and kernel errors do not affect it.
          livenessProbe:
            httpGet: { host: 127.0.0.1, port: 7440, path: /livez }
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          # Whether new containers can be connected on this host. `kubectl describe pod` shows the reason.
          readinessProbe:
            httpGet: { host: 127.0.0.1, port: 7440, path: /readyz }
            periodSeconds: 5
          resources:
            requests:
              cpu: 50m
              memory: 192Mi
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
            - { name: credentials, mountPath: /run/kubernetes }
            - { name: networks, mountPath: /networks }
            - { name: cni-conf, mountPath: /etc/cni/net.d }
            - { name: data, mountPath: /var/lib/ipvland }
            - { name: run, mountPath: /run/ipvland }
            # Propagation makes namespaces created after the pod starts visible inside it.
            - { name: netns, mountPath: /run/netns, mountPropagation: HostToContainer }
            - { name: machine-id, mountPath: /etc/machine-id, readOnly: true }
      volumes:
        # The manifest creates none of these, so an existing installation keeps its settings.
        - name: config
          projected:
            defaultMode: 0400
            sources:
              - configMap: { name: ipvland, optional: true }
        - name: credentials
          projected:
            defaultMode: 0400
            sources:
              - serviceAccountToken: { path: token, expirationSeconds: 3607 }
              - serviceAccountToken: { path: enrolment-token, audience: ipvland, expirationSeconds: 600 }
              - configMap: { name: kube-root-ca.crt, items: [{ key: ca.crt, path: ca.crt }] }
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
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: ipvland
  labels:
    app.kubernetes.io/name: ipvland
    app.kubernetes.io/version: "2.0.0"
spec:
  matchConstraints:
    resourceRules: [{ apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [nodes, nodes/status] }]
  matchConditions:
    - { name: ipvland, expression: "request.userInfo.username == 'system:serviceaccount:kube-system:ipvland'" }
  variables:
    - { name: isStatus, expression: "request.?subResource.orValue('') == 'status'" }
  validations:
    - expression: >-
        !variables.isStatus ||
        request.userInfo.extra['authentication.kubernetes.io/node-name'] == [object.metadata.name]
      message: an ipvland pod may change only the status of its own Node
    - expression: >-
        variables.isStatus ||
        object.metadata.?labels == oldObject.metadata.?labels &&
        object.metadata.?annotations == oldObject.metadata.?annotations &&
        object.metadata.?finalizers == oldObject.metadata.?finalizers &&
        object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences &&
        object.spec.?unschedulable == oldObject.spec.?unschedulable &&
        object.spec.?podCIDRs == oldObject.spec.?podCIDRs &&
        object.spec.?providerID == oldObject.spec.?providerID &&
        object.spec.?taints.orValue([]).filter(t, !t.key.contains('ipvland')) ==
        oldObject.spec.?taints.orValue([]).filter(t, !t.key.contains('ipvland'))
      message: an ipvland pod may change only ipvland's taints on a Node
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: ipvland
  labels:
    app.kubernetes.io/name: ipvland
    app.kubernetes.io/version: "2.0.0"
spec: { policyName: ipvland, validationActions: [Deny] }
