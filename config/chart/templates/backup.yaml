{{- if .Values.backup.enabled -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "consens.name" . }}-backup
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "consens.labels" . | nindent 4 }}
spec:
  schedule: {{ .Values.backup.schedule | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 4
      # A job that hangs would block all later ones.
      activeDeadlineSeconds: 7200
      template:
        metadata: {{- include "consens.jobMetadata" . | nindent 10 }}
        spec:
          {{- include "consens.pod" . | nindent 10 }}
          restartPolicy: Never
          containers:
            - name: backup
              {{- $keep := quote .Values.backup.keep }}
              args: [snapshot, save, /backups, --keep, {{ $keep }}, --keep-days, {{ $keep }}, --keep-hours, "24"]
              {{- include "consens.command" . | nindent 14 }}
                - name: backups
                  mountPath: /backups
          volumes:
            {{- include "consens.volumes" . | nindent 12 }}
            - name: backups
              {{- toYaml .Values.backup.volume | nindent 14 }}
{{- end }}
