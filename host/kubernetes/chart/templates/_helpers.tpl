{{- /*
'helm upgrade --reuse-values' replaces values.yaml with that of the installed chart. A value that was added later may
therefore be missing, so it has its default in the templates too.
*/}}

{{- /*
Returns the namespace of all objects. An installation never moves, because its namespace holds the cluster record and
the CA key. The ClusterRoleBinding records that namespace. Without access to the cluster, the namespace is
kube-system, so that the rendered output never moves an installation.
*/}}
{{- define "ipvland.namespace" }}
{{- $installed := "" }}
{{- with (lookup "rbac.authorization.k8s.io/v1" "ClusterRoleBinding" "" "ipvland").subjects }}
{{- $installed = (first .).namespace }}
{{- end }}
{{- $override := .Values.namespaceOverride }}
{{- if and $installed $override (ne $installed $override) }}
{{- $problem := printf "namespaceOverride is '%s', but ipvland is installed in '%s' and cannot move." $override $installed }}
{{- fail (print $problem " Remove the value, or uninstall ipvland first.") }}
{{- end }}
{{- $isNew := and (lookup "v1" "Namespace" "" "kube-system") (ne .Release.Namespace "default") }}
{{- coalesce $installed $override (empty $isNew | ternary "kube-system" .Release.Namespace) }}
{{- end }}

{{- define "ipvland.labels" -}}
app.kubernetes.io/name: ipvland
app.kubernetes.io/instance: {{ quote .Release.Name }}
app.kubernetes.io/version: {{ quote .Chart.AppVersion }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version | replace "+" "_" }}
{{- end }}

{{- /* Returns the standard labels and those of a value. Takes a list: the root, the value's name and its map. */}}
{{- define "ipvland.moreLabels" }}
{{- $standard := include "ipvland.labels" (first .) }}
{{- range $name, $_ := last . }}
{{- if hasKey (fromYaml $standard) $name }}
{{- fail (printf "%s contains '%s', which the chart sets. Remove it." (index $ 1) $name) }}
{{- end }}
{{- end }}
{{- $standard }}
{{- include "ipvland.strings" (last .) }}
{{- end }}

{{- /* Formats a scalar. Helm reads every number in a file as a float, and would print 1000000 as 1e+06. */}}
{{- define "ipvland.text" }}
{{- if kindIs "float64" . }}{{ toJson . }}{{ else if not (kindIs "invalid" .) }}{{ . }}{{ end }}
{{- end }}

{{- /* Formats a map of scalars as lines of YAML with string values. */}}
{{- define "ipvland.strings" }}
{{- range $name, $value := . }}
{{ quote $name }}: {{ include "ipvland.text" $value | quote }}
{{- end }}
{{- end }}

{{- /* Returns a container's image fields. The value 'image' is a complete reference, or a map of its parts. */}}
{{- define "ipvland.image" }}
{{- $image := .Values.image | default dict }}
{{- if kindIs "string" $image -}}
image: {{ $image }}
{{- else -}}
image: {{ $image.repository | default "ipvland" }}:{{ include "ipvland.text" $image.tag | default .Chart.AppVersion }}
{{- with $image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Returns the fields that the pods of the DaemonSet and of the uninstall hook share. */}}
{{- define "ipvland.pod" -}}
{{- with hasKey .Values "priorityClassName" | ternary .Values.priorityClassName "system-node-critical" -}}
priorityClassName: {{ . }}
{{ end -}}
nodeSelector:
  {{- include "ipvland.strings" (merge dict (.Values.nodeSelector | default dict) (dict "kubernetes.io/os" "linux")) | trim | nindent 2 }}
{{- with .Values.affinity }}
affinity: {{ toJson . }}
{{- end }}
tolerations: {{ hasKey .Values "tolerations" | ternary .Values.tolerations (list (dict "operator" "Exists")) | toJson }}
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
hostNetwork: true
automountServiceAccountToken: false
# Service links would add variables that ipvland could mistake for settings.
enableServiceLinks: false
{{- end }}

{{- define "ipvland.credentials" -}}
- name: credentials
  projected:
    defaultMode: 0400
    sources:
      - serviceAccountToken: { path: token, expirationSeconds: 3607 }
      - serviceAccountToken: { path: enrolment-token, audience: ipvland, expirationSeconds: 600 }
      - configMap: { name: kube-root-ca.crt, items: [{ key: ca.crt, path: ca.crt }] }
{{- end }}
