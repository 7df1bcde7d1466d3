{{- if .Values.serviceMonitor.enabled -}}
{{- $name := include "consens.name" . -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "consens.labels" . | nindent 4 }}
    {{- with .Values.serviceMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels: {{- include "consens.nodeLabels" . | nindent 6 }}
  endpoints:
    - port: {{ include "consens.scheme" . }}
      scheme: {{ include "consens.scheme" . }}
      path: /-/metrics
      interval: {{ .Values.serviceMonitor.interval }}
      {{- if not .Values.insecure }}
      authorization:
        credentials:
          name: {{ (include "consens.tokens" . | fromYaml).prometheus.secret }}
          key: token
      tlsConfig:
        serverName: {{ include "consens.host" . }}
        ca:
          configMap:
            name: {{ .Values.serviceMonitor.caConfigMap | default (print $name "-ca") }}
            key: ca.pem
      {{- end }}
      # The alert rules expect one job for each cluster, whose name begins with "consens". A pod's
      # address changes, so its name is the instance.
      relabelings:
        - action: replace
          targetLabel: job
          replacement: consens/{{ .Release.Namespace }}/{{ $name }}
        - action: replace
          targetLabel: instance
          sourceLabels: [__meta_kubernetes_pod_name]
{{- end }}
