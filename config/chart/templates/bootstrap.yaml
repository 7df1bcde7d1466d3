{{- /*
The installation that generates the secret founds the cluster, because no client can know that one yet.
Any other may follow the loss of the volumes, so its pods wait for `consens bootstrap`. No value gives
that order, because values are kept and used again.

The job is no hook, because `--wait` waits for ready pods before it runs hooks. But a rollback to this
revision makes the job again. So its argument comes from a ConfigMap, which one hook fills before the
installation, and another voids after it, or before the upgrade of a failed one.
*/ -}}
{{- define "consens.order" -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "consens.name" .root }}-bootstrap
  namespace: {{ .root.Release.Namespace | quote }}
  labels: {{- include "consens.labels" .root | nindent 4 }}
  annotations:
    helm.sh/hook: {{ .events }}
    helm.sh/hook-weight: {{ quote .weight }}
data:
  ARGUMENT: {{ quote .argument }}
{{- end }}

{{- $name := include "consens.name" . -}}
{{- $is_new := not (or .Values.insecure .Values.existingSecret (lookup "v1" "Secret" .Release.Namespace $name)) -}}
{{- if and .Release.IsInstall $is_new }}
{{ include "consens.order" (dict "root" . "events" "pre-install" "weight" 0 "argument" "--wait=10m") }}
---
{{ include "consens.order" (dict "root" . "events" "post-install" "weight" 1 "argument" "--help") }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-bootstrap
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "consens.labels" . | nindent 4 }}
spec:
  backoffLimit: 8
  # A pod that is still pending must not act after a later loss of the volumes.
  activeDeadlineSeconds: 600
  template:
    metadata: {{- include "consens.jobMetadata" . | nindent 6 }}
    spec:
      {{- include "consens.pod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: bootstrap
          args: [bootstrap, $(ARGUMENT)]
          envFrom:
            - configMapRef:
                name: {{ $name }}-bootstrap
          {{- include "consens.command" . | nindent 10 }}
      volumes: {{- include "consens.volumes" . | nindent 8 }}
{{- else if lookup "v1" "ConfigMap" .Release.Namespace (print $name "-bootstrap") }}
{{ include "consens.order" (dict "root" . "events" "pre-upgrade" "weight" -2 "argument" "--help") }}
{{- end }}
