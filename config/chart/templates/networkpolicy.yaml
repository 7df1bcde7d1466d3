{{- if .Values.networkPolicy.enabled -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "consens.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "consens.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "consens.nodeLabels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: 13000
      from:
        - podSelector:
            matchLabels: {{- include "consens.nodeLabels" . | nindent 14 }}
    - ports:
        {{- range include "consens.ports" . | fromYaml }}
        - port: {{ . }}
        {{- end }}
      {{- with .Values.networkPolicy.clients }}
      from:
        - podSelector:
            matchLabels: {{- include "consens.releaseLabels" $ | nindent 14 }}
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
