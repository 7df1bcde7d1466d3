{{- /*
A generated Secret is made once and outlives the release, as the volumes do. It is immutable: a tool
that cannot look it up fails to replace it, instead of locking all clients out.
*/ -}}
{{- define "consens.secret" -}}
{{- $existing := lookup "v1" "Secret" .root.Release.Namespace .name -}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ .name }}
  namespace: {{ .root.Release.Namespace | quote }}
  labels: {{- include "consens.labels" .root | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
immutable: true
data:
  {{ .key }}: {{ dig "data" .key (b64enc .text) $existing }}
{{- end }}

{{- if not (or .Values.insecure .Values.existingSecret) }}
{{ include "consens.secret" (dict "root" . "name" (include "consens.name" .) "key" "secret" "text" (randBytes 32 | sha256sum)) }}
{{- end }}
{{- range include "consens.tokens" . | fromYaml }}
{{- if not .existingSecret }}
---
{{ include "consens.secret" (dict "root" $ "name" .secret "key" "token" "text" (print "cs1_" (randBytes 32 | sha256sum) "_" (repeat 64 "0"))) }}
{{- end }}
{{- end }}
