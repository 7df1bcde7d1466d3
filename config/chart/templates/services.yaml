{{- $name := include "consens.name" . -}}
{{- $ports := include "consens.ports" . | fromYaml -}}
# For clients: the nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "consens.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "consens.nodeLabels" . | nindent 4 }}
  ports:
    {{- range $port, $number := $ports }}
    - name: {{ $port }}
      port: {{ $number }}
    {{- end }}
---
# A name for each node. Peers need it before the node is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "consens.labels" . | nindent 4 }}
    app.kubernetes.io/component: node
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "consens.nodeLabels" . | nindent 4 }}
  ports:
    - name: peer
      port: 13000
    {{- range $port, $number := $ports }}
    - name: {{ $port }}
      port: {{ $number }}
    {{- end }}
