{{/* 40 characters leave room for the suffixes of jobs and of the pods' revision label. */}}
{{- define "consens.name" -}}
{{- $name := contains "consens" .Release.Name | ternary .Release.Name (print .Release.Name "-consens") -}}
{{- .Values.fullnameOverride | default $name | replace "." "-" | trunc 40 | trimSuffix "-" -}}
{{- end }}

{{- define "consens.host" -}}
{{ include "consens.name" . }}.{{ .Release.Namespace }}.svc
{{- end }}

{{- define "consens.scheme" -}}
{{ .Values.insecure | ternary "http" "https" }}
{{- end }}

{{/* These two take a list of the root and a pod's number. */}}
{{- define "consens.podHost" -}}
{{- $name := include "consens.name" (first .) -}}
{{ $name }}-{{ last . }}.{{ $name }}-peers.{{ (first .).Release.Namespace }}.svc
{{- end }}

{{- define "consens.podUrl" -}}
{{ include "consens.scheme" (first .) }}://{{ include "consens.podHost" . }}:3000
{{- end }}

{{- define "consens.releaseLabels" -}}
app.kubernetes.io/name: consens
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Selects the nodes, but not the pods of jobs. */}}
{{- define "consens.nodeLabels" -}}
{{ include "consens.releaseLabels" . }}
app.kubernetes.io/component: node
{{- end }}

{{- define "consens.labels" -}}
{{ include "consens.releaseLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ print .Chart.Name "-" .Chart.Version | replace "+" "_" }}
{{- end }}

{{/* The ports for clients, by name. */}}
{{- define "consens.ports" -}}
{{ include "consens.scheme" . }}: 3000
client: 23000
{{- if .Values.etcd }}
etcd: 2379
{{- end }}
{{- end }}

{{/* The values' tokens, and that of the ServiceMonitor. Each gets the name of its Secret. */}}
{{- define "consens.tokens" -}}
{{- $tokens := deepCopy .Values.tokens -}}
{{- if and .Values.serviceMonitor.enabled (not .Values.insecure) (not (hasKey $tokens "prometheus")) -}}
{{- $_ := set $tokens "prometheus" (dict "monitor" true "httpsOnly" true) -}}
{{- end -}}
{{- range $user, $token := $tokens -}}
{{- $_ := set $token "secret" ($token.existingSecret | default (print (include "consens.name" $) "-token-" $user)) -}}
{{- end -}}
{{- toYaml $tokens -}}
{{- end }}

{{/* The pieces that nodes and jobs share. */}}
{{- define "consens.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- with get $.Values $field }}
{{ $field }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}

{{- define "consens.container" -}}
image: {{ print .Values.image.repository ":" (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}

{{- define "consens.env" -}}
- name: CONSENS_NODES
  valueFrom:
    configMapKeyRef:
      name: {{ include "consens.name" . }}-nodes
      key: nodes
{{- if .Values.insecure }}
- name: CONSENS_INSECURE
  value: "1"
{{- else }}
- name: CONSENS_SECRET
  value: /secret/secret
{{- end }}
{{- end }}

{{- define "consens.mounts" -}}
- name: scratch
  mountPath: /var/tmp
{{- if not .Values.insecure }}
- name: secret
  mountPath: /secret
  readOnly: true
{{- end }}
{{- end }}

{{- define "consens.volumes" -}}
- name: scratch
  emptyDir: {}
{{- if not .Values.insecure }}
- name: secret
  secret:
    secretName: {{ .Values.existingSecret | default (include "consens.name" .) }}
    defaultMode: 0440
{{- end }}
{{- end }}

{{/* A container of a job, up to its list of mounts, which the caller may continue. */}}
{{- define "consens.command" -}}
{{ include "consens.container" . }}
resources: {{- toYaml .Values.jobs.resources | nindent 2 }}
env: {{- include "consens.env" . | nindent 2 }}
volumeMounts: {{- include "consens.mounts" . | nindent 2 }}
{{- end }}

{{- define "consens.jobMetadata" -}}
labels:
  {{- include "consens.releaseLabels" . | nindent 2 }}
  app.kubernetes.io/component: job
  {{- with .Values.podLabels }}{{ toYaml . | nindent 2 }}{{ end }}
annotations: {{- toYaml .Values.jobs.podAnnotations | nindent 2 }}
{{- end }}

{{/* The value `adopt` takes effect only when all pods restart together. */}}
{{- define "consens.rescue" -}}
{{ if .Values.adopt }} adopt{{ end }}
{{- end }}

{{/* `member keep` with the names of all replicas, as the beginning of a list of arguments. */}}
{{- define "consens.keep" -}}
member, keep{{ range until (int .Values.replicas) }}, {{ include "consens.name" $ }}-{{ . }}{{ end }}, --wait, 4m
{{- end }}
