{{- /* Values that contradict each other. The schema checks each value alone. */ -}}
{{- if and (or .Values.backup.enabled .Values.restore) (not .Values.backup.volume) -}}
{{- fail "backup.enabled and restore need backup.volume, such as {persistentVolumeClaim: {claimName: backups}}" -}}
{{- end -}}
{{- if and .Values.insecure (or .Values.existingSecret .Values.tokens) -}}
{{- fail "insecure serves everybody, so existingSecret and tokens would protect nothing; remove them, or remove insecure" -}}
{{- end -}}
