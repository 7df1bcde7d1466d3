{{- /*
Before pods go, their nodes give up their votes. An upgrade that removes no pod skips this job, so
that it can repair a cluster that is down. A rollback runs the hooks that were rendered for the
earlier revision, and so cannot know.
*/ -}}
{{- $name := include "consens.name" . -}}
{{- $running := dig "spec" "replicas" 0 (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-shrink
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "consens.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-rollback{{ if gt (int $running) (int .Values.replicas) }},pre-upgrade{{ end }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  template:
    metadata: {{- include "consens.jobMetadata" . | nindent 6 }}
    spec:
      {{- include "consens.pod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: members
          args: [{{ include "consens.keep" . }}]
          {{- include "consens.command" . | nindent 10 }}
      volumes: {{- include "consens.volumes" . | nindent 8 }}
