{{- /*
A rolling update replaces the last pod first, even while others are down, and so can cost the quorum.
Upgrades and rollbacks therefore wait until all pods but the last are ready. The last one may be
down, as after an upgrade that has failed.
*/ -}}
{{- define "consens.guard" -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "consens.name" .root }}-{{ .event }}-needs-pods
  namespace: {{ .root.Release.Namespace | quote }}
  labels: {{- include "consens.labels" .root | nindent 4 }}
  annotations:
    helm.sh/hook: pre-{{ .event }}
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  template:
    metadata: {{- include "consens.jobMetadata" .root | nindent 6 }}
    spec:
      {{- include "consens.pod" .root | nindent 6 }}
      restartPolicy: Never
      containers:
        {{- range $index, $url := .urls }}
        - name: pod-{{ $index }}
          args: [ready, --wait, 1m, --endpoints, {{ quote $url }}]
          {{- include "consens.container" $.root | nindent 10 }}
          resources: {{- toYaml $.root.Values.jobs.resources | nindent 12 }}
          envFrom:
            - configMapRef:
                name: {{ include "consens.name" $.root }}-nodes
        {{- end }}
{{- end }}

{{- /* A cluster without a ready pod has no quorum to lose, and the upgrade may be its repair. */ -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "consens.name" .) -}}
{{- $staying := min .Values.replicas (dig "spec" "replicas" 0 $running) -}}
{{- if and (gt $staying 1) (dig "status" "readyReplicas" 0 $running) (not .Values.adopt) }}
{{- $urls := list }}
{{- range until (int (sub $staying 1)) }}{{ $urls = append $urls (include "consens.podUrl" (list $ .)) }}{{ end }}
{{ include "consens.guard" (dict "root" . "event" "upgrade" "urls" $urls) }}
{{- end }}

{{- /* A rollback runs the hooks of an earlier revision, so the later one's ConfigMap names the pods. */ -}}
{{- if gt (int .Values.replicas) 1 }}
{{- $urls := list }}
{{- range until (int (sub .Values.replicas 1)) }}{{ $urls = append $urls (printf "$(NEEDED_%d)" .) }}{{ end }}
---
{{ include "consens.guard" (dict "root" . "event" "rollback" "urls" $urls) }}
{{- end }}
