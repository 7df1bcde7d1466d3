{{- /*
Afterwards the members and the tokens are made to match the values. The upgrade that sets `adopt`
skips this job: the cluster is down until its pods are restarted.
*/ -}}
{{- $rescue := include "consens.rescue" . -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "consens.name" .) -}}
{{- if or (not $rescue) (eq $rescue (dig "metadata" "annotations" "consens/rescue" $rescue $running)) -}}
{{- $tokens := include "consens.tokens" . | fromYaml -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "consens.name" . }}-settle
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "consens.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 4
  template:
    metadata: {{- include "consens.jobMetadata" . | nindent 6 }}
    spec:
      {{- include "consens.pod" . | nindent 6 }}
      restartPolicy: Never
      initContainers:
        - name: ready
          args: [ready, --wait, 4m, --endpoints, "{{ include "consens.scheme" . }}://{{ include "consens.host" . }}:3000"]
          {{- include "consens.command" . | nindent 10 }}
      containers:
        - name: members
          args: [{{ include "consens.keep" . }}, --remove, --promote]
          {{- include "consens.command" . | nindent 10 }}
        {{- range $user, $token := $tokens }}
        {{- $args := list "token" "add" $user "--from" "/token/token" "--replace" "--timeout" "1m" }}
        {{- range $right := list "read" "write" }}
        {{- range get $token $right | default list }}{{ $args = concat $args (list (print "--" $right) (replace "$" "$$" .)) }}{{ end }}
        {{- end }}
        {{- range $right := list "monitor" "admin" "httpsOnly" "partial" "all" }}
        {{- if get $token $right }}{{ $args = append $args (print "--" (kebabcase $right)) }}{{ end }}
        {{- end }}
        - name: token-{{ $user }}
          args: {{ toJson $args }}
          {{- include "consens.command" $ | nindent 10 }}
            - name: token-{{ $user }}
              mountPath: /token
              readOnly: true
        {{- end }}
      volumes:
        {{- include "consens.volumes" . | nindent 8 }}
        {{- range $user, $token := $tokens }}
        - name: token-{{ $user }}
          secret:
            secretName: {{ $token.secret }}
            defaultMode: 0440
        {{- end }}
{{- end }}
