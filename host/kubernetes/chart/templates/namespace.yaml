{{- $namespace := include "ipvland.namespace" . }}
{{- if not (or .Values.namespaceOverride (has .Release.Namespace (list "default" $namespace))) }}
# The objects are in {{ $namespace }} instead of {{ .Release.Namespace }}, so that an existing installation does not move.
# For a new installation, set namespaceOverride={{ .Release.Namespace }}.
{{- end }}
