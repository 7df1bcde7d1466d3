{{- $name := include "consens.name" . -}}
{{- $hosts := list -}}
{{- range until (int .Values.replicas) -}}
{{- $hosts = append $hosts (printf "%s-%d.%s-peers.%s.svc" $name . $name $.Release.Namespace) -}}
{{- end -}}
# The list is not part of the pod template, so that resizing restarts no node.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-nodes
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "consens.labels" . | nindent 4 }}
data:
  nodes: {{ join "," $hosts | quote }}
