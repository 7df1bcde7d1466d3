{{- $name := include "consens.name" . -}}
{{- $hosts := list -}}
{{- range until (int .Values.replicas) -}}
{{- $hosts = append $hosts (include "consens.podHost" (list $ .)) -}}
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
  # The pods that must be ready before a rollback (guard.yaml). Its hook may expect up to seven.
  {{- range until 6 }}
  NEEDED_{{ . }}: {{ include "consens.podUrl" (list $ (max 0 (min . (sub $.Values.replicas 2)))) }}
  {{- end }}
