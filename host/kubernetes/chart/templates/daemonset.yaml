{{- $options := list }}
{{- range $name, $value := .Values.podNetwork.options }}
{{- $options = append $options (printf "%s=%s" $name (include "ipvland.text" $value)) }}
{{- end }}
{{- $webPort := include "ipvland.text" (.Values.env).IPVLAND_WEB_PORT | default "7440" }}
{{- $metricsPort := (.Values.metrics).port | default 7442 | int }}
{{- $strategy := .Values.updateStrategy | default dict -}}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: ipvland
  namespace: {{ include "ipvland.namespace" . }}
  labels: {{- include "ipvland.labels" . | nindent 4 }}
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: ipvland }
  # Containers stay connected during an update, because links, addresses and routes remain in the kernel and the new pod
  # adopts them. Containers that start or stop during the update are delayed briefly.
  updateStrategy:
    type: {{ $strategy.type | default "RollingUpdate" }}
    {{- if ne ($strategy.type | default "") "OnDelete" }}
    rollingUpdate: { maxUnavailable: {{ ($strategy.rollingUpdate).maxUnavailable | default 1 | toJson }} }
    {{- end }}
  template:
    metadata:
      labels: {{- include "ipvland.moreLabels" (list . "podLabels" .Values.podLabels) | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- include "ipvland.strings" . | trim | nindent 8 }}
      {{- end }}
    spec:
      {{- include "ipvland.pod" . | nindent 6 }}
      # Required to find container network namespaces by PID.
      hostPID: true
      serviceAccountName: ipvland
      terminationGracePeriodSeconds: 20
      initContainers:
        - name: install-cni
          {{- include "ipvland.image" . | nindent 10 }}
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
          {{- include "ipvland.image" . | nindent 10 }}
          env:
            - name: IPVLAND_HOST_NAME
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            - name: IPVLAND_CLUSTER_{{ if .Values.certificateSecret }}BIND{{ else }}ADVERTISE{{ end }}
              valueFrom: { fieldRef: { fieldPath: status.hostIP } }
            {{- if .Values.certificateSecret }}
            - { name: IPVLAND_SECURITY_TLS_CA, value: /etc/ipvland/ca.pem }
            - { name: IPVLAND_SECURITY_TLS_CERTIFICATE, value: /etc/ipvland/$(IPVLAND_HOST_NAME).pem }
            - { name: IPVLAND_SECURITY_TLS_KEY, value: /etc/ipvland/$(IPVLAND_HOST_NAME).key }
            {{- end }}
            - { name: IPVLAND_KUBERNETES_CREDENTIALS, value: /run/kubernetes }
            - { name: IPVLAND_KUBERNETES_CA_BACKUP, value: {{ quote .Values.caBackup }} }
            - { name: IPVLAND_KUBERNETES_POD_NETWORK, value: {{ quote .Values.podNetwork.enabled }} }
            - { name: IPVLAND_KUBERNETES_POD_SUBNETS, value: {{ join "," .Values.podNetwork.subnets | quote }} }
            - { name: IPVLAND_KUBERNETES_POD_OPTIONS, value: {{ join "," $options | quote }} }
            - { name: IPVLAND_KUBERNETES_NETWORK_POLICY, value: {{ quote .Values.networkPolicy }} }
            {{- if (.Values.metrics).enabled }}
            {{- if pick (.Values.env | default dict) "IPVLAND_METRICS_BIND" "IPVLAND_METRICS_PORT" }}
            {{- fail "metrics.enabled sets IPVLAND_METRICS_BIND and IPVLAND_METRICS_PORT. Remove them from env, and use metrics.port." }}
            {{- end }}
            - name: IPVLAND_METRICS_BIND
              valueFrom: { fieldRef: { fieldPath: status.hostIP } }
            - { name: IPVLAND_METRICS_PORT, value: {{ quote $metricsPort }} }
            {{- end }}
            {{- range $name, $value := .Values.env }}
            - { name: {{ $name }}, value: {{ include "ipvland.text" $value | quote }} }
            {{- end }}
          {{- if (.Values.metrics).enabled }}
          ports: [{ name: metrics, containerPort: {{ $metricsPort }} }]
          {{- end }}
          {{- if ne $webPort "0" }}
          # The daemon responds only after replaying its journal, which can be slow with thousands of containers.
          startupProbe:
            httpGet: { host: 127.0.0.1, port: {{ $webPort }}, path: /livez }
            periodSeconds: 1
            failureThreshold: 300
          # Fails only if a restart would help. Unreachable peers and kernel errors do not affect it.
          livenessProbe:
            httpGet: { host: 127.0.0.1, port: {{ $webPort }}, path: /livez }
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          # Whether new containers can be connected on this host. `kubectl describe pod` shows the reason.
          readinessProbe:
            httpGet: { host: 127.0.0.1, port: {{ $webPort }}, path: /readyz }
            periodSeconds: 5
          {{- end }}
          resources: {{- toYaml (.Values.resources | default dict) | nindent 12 }}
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
              {{- with .Values.certificateSecret }}
              - secret: { name: {{ . }}, optional: true }
              {{- end }}
        {{- include "ipvland.credentials" . | nindent 8 }}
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
          hostPath: { path: {{ .Values.cni.binDir }}, type: DirectoryOrCreate }
        - name: cni-conf
          hostPath: { path: {{ .Values.cni.confDir }}, type: DirectoryOrCreate }
        - name: machine-id
          hostPath: { path: /etc/machine-id, type: File }
