{{- $name := include "consens.name" . -}}
{{- $host := include "consens.host" . -}}
{{- $scheme := include "consens.scheme" . -}}
{{- $names := list "localhost" $name (trimSuffix ".svc" $host) $host (print $host "." .Values.clusterDomain) -}}
{{- $env := dict "CONSENS_JOIN" "1" "CONSENS_REJOIN" "1" "CONSENS_REALM" (print .Release.Namespace "/" .Release.Name) -}}
{{- $_ := set $env "CONSENS_HTTP_NAMES" (concat $names .Values.service.names | join " ") -}}
{{- if .Values.etcd }}{{ $_ := set $env "CONSENS_ETCD" "[::]:2379" }}{{ end -}}
{{- if .Values.adopt }}{{ $_ := set $env "CONSENS_ADOPT" "1" }}{{ end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "consens.labels" . | nindent 4 }}
  annotations:
    consens/rescue: {{ include "consens.rescue" . | quote }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-peers
  # A pod alone never becomes ready, neither at first nor after a full stop.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "consens.nodeLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "consens.nodeLabels" . | nindent 8 }}
        {{- with .Values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        # A single node restarts when the cluster grows: its settings must name the others.
        consens/single: {{ eq (int .Values.replicas) 1 | quote }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "consens.pod" . | nindent 6 }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "consens.nodeLabels" . | nindent 18 }}
          {{- end }}
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- range $key := list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
            - weight: 100
              podAffinityTerm:
                topologyKey: {{ $key }}
                labelSelector:
                  matchLabels: {{- include "consens.nodeLabels" $ | nindent 20 }}
            {{- end }}
      containers:
        - name: consens
          {{- include "consens.container" . | nindent 10 }}
          args: [server]
          env:
            {{- include "consens.env" . | nindent 12 }}
            {{- range $variable, $value := mergeOverwrite $env .Values.env }}
            {{- if ne (toJson $value) (quote "") }}
            - name: {{ $variable }}
              value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }}
            {{- end }}
            {{- end }}
          ports:
            - name: peer
              containerPort: 13000
            {{- range $port, $number := include "consens.ports" . | fromYaml }}
            - name: {{ $port }}
              containerPort: {{ $number }}
            {{- end }}
          # /-/live needs no quorum, and responds while the node loads its data.
          livenessProbe:
            httpGet: {path: /-/live, port: {{ $scheme }}, scheme: {{ upper $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /-/ready, port: {{ $scheme }}, scheme: {{ upper $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          {{- if semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version }}
          # The service stops sending connections to the pod before the node closes its ports.
          lifecycle:
            preStop:
              sleep: {seconds: 2}
          {{- end }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - name: data
              mountPath: /data
            {{- include "consens.mounts" . | nindent 12 }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        {{- include "consens.volumes" . | nindent 8 }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "consens.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "consens.nodeLabels" . | nindent 6 }}
