{{- /* Values that contradict each other. The schema checks each value alone. */ -}}
{{- if and .Values.backup.enabled (not .Values.backup.volume) -}}
{{- fail "backup.enabled needs backup.volume, such as {persistentVolumeClaim: {claimName: backups}}" -}}
{{- end -}}
{{- /* A cluster that serves ignores these two, so that a forgotten one fails no upgrade. */ -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "consens.name" .) -}}
{{- if and (or .Values.restore .Values.recover) (not (dig "status" "readyReplicas" 0 $running)) -}}
{{- fail "remove the values restore and recover, and run `consens bootstrap --from` or `--from-node` in a pod; see \"Restore and recover\" in containers.md" -}}
{{- end -}}
{{- if and .Values.bootstrap .Release.IsInstall -}}
{{- fail (printf "remove the value bootstrap. If the pods then wait, and no cluster was lost, run `kubectl exec %s-0 -- consens bootstrap`; see \"When the pods wait\" in containers.md" (include "consens.name" .)) -}}
{{- end -}}
{{- if and .Values.insecure (or .Values.existingSecret .Values.tokens) -}}
{{- fail "insecure serves everybody, so existingSecret and tokens would protect nothing; remove them, or remove insecure" -}}
{{- end -}}
