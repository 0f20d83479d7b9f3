# The nodes record their cluster here. The manifest sets no data, so applying it again keeps the record.
apiVersion: v1
kind: ConfigMap
metadata: { name: ipvland-cluster, namespace: kube-system }
{{- if .Values.caBackup }}
---
apiVersion: v1
kind: Secret
metadata: { name: ipvland-ca, namespace: kube-system }
{{- end }}
