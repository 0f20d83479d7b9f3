{{- $namespace := include "ipvland.namespace" . }}
{{- /*
The Job runs on any node that is up. The toleration with a value matches no taint, but keeps Kubernetes from adding its
default one, which would admit a node that is down.
*/}}
{{- $unreachable := "node.kubernetes.io/unreachable" }}
{{- $tolerations := list (dict "operator" "Exists" "effect" "NoSchedule") }}
{{- $tolerations = append $tolerations (dict "key" "node.kubernetes.io/not-ready" "operator" "Exists") }}
{{- $tolerations = append $tolerations (dict "key" $unreachable "value" "none" "effect" "NoExecute") }}
{{- range .Values.tolerations }}
{{- if and .key (ne .key $unreachable) }}
{{- $tolerations = append $tolerations . }}
{{- end }}
{{- end }}
{{- define "ipvland.hook" -}}
name: ipvland-uninstall
labels: {{- include "ipvland.labels" . | nindent 2 }}
annotations:
  helm.sh/hook: post-delete
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
{{- end }}
{{- /*
kubectl and kustomize would create a hook like any other object. Helm itself can read the cluster. Argo CD cannot, but
passes the cluster's APIs, and runs the hook.
*/}}
{{- $runsHooks := or (lookup "v1" "Namespace" "" "kube-system") (.Capabilities.APIVersions.Has "argoproj.io/v1alpha1/Application") }}
{{- if kindIs "bool" .Values.uninstallJob | ternary .Values.uninstallJob (not (empty $runsHooks)) }}
# Clears ipvland's conditions and taints. It runs after the daemons have lost their permissions, so that none of them
# can mark a node again, and so that a failure cannot prevent the uninstallation.
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "ipvland.hook" . | nindent 2 }}
  namespace: {{ $namespace }}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  {{- include "ipvland.hook" . | nindent 2 }}
rules:
  - { apiGroups: [""], resources: [nodes], verbs: [get, list, patch] }
  - { apiGroups: [""], resources: [nodes/status], verbs: [patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  {{- include "ipvland.hook" . | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: ipvland-uninstall }
subjects: [{ kind: ServiceAccount, name: ipvland-uninstall, namespace: {{ $namespace }} }]
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "ipvland.hook" . | nindent 2 }}
    helm.sh/hook-weight: "1"
  namespace: {{ $namespace }}
spec:
  activeDeadlineSeconds: {{ .Values.uninstallDeadlineSeconds | default 120 | int }}
  ttlSecondsAfterFinished: 600
  template:
    metadata:
      # The DaemonSet's selector must not match this pod.
      labels: { app.kubernetes.io/name: ipvland-uninstall }
    spec:
      {{- include "ipvland.pod" (dict "Values" (set (deepCopy .Values) "tolerations" $tolerations)) | nindent 6 }}
      serviceAccountName: ipvland-uninstall
      restartPolicy: Never
      # The Job fails only when its pod is gone, and a node that has just died cannot confirm that.
      terminationGracePeriodSeconds: 0
      containers:
        - name: clear-node-conditions
          {{- include "ipvland.image" . | nindent 10 }}
          args: [clear-node-conditions]
          env:
            - { name: IPVLAND_KUBERNETES_CREDENTIALS, value: /run/kubernetes }
            {{- range $name, $value := pick (.Values.env | default dict) "KUBERNETES_SERVICE_HOST" "KUBERNETES_SERVICE_PORT" }}
            - { name: {{ $name }}, value: {{ include "ipvland.text" $value | quote }} }
            {{- end }}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: credentials, mountPath: /run/kubernetes }
      volumes:
        {{- include "ipvland.credentials" . | nindent 8 }}
{{- end }}
