{{/* Templates that take a dict get `root`, the chart's context, and `role`, server or worker. */}}

{{- define "baton.service" -}}
{{ .Values.serviceName | default .Release.Name }}
{{- end }}

{{/* Separates the metrics of installations that share a Prometheus. */}}
{{- define "baton.installation" -}}
{{ .Release.Namespace }}/{{ include "baton.service" . }}
{{- end }}

{{- define "baton.labels" -}}
app.kubernetes.io/name: baton
app.kubernetes.io/instance: {{ .root.Release.Name | quote }}
app.kubernetes.io/component: {{ .role }}
{{- end }}

{{- define "baton.metadata" -}}
name: {{ .root.Release.Name }}-{{ .role }}
labels: {{- include "baton.labels" . | nindent 2 }}
{{- end }}

{{/*
A Deployment with its disruption budget and its PodMonitor. The dict also has `own`, which a role's template sets:
`deployment`, `pod` and `container` are more fields of these, `env` has variables, `tlsKeys` the files of the TLS Secret.
*/}}
{{- define "baton.workload" -}}
{{- $all := .root.Values }}
{{- $values := get $all .role }}
{{- $own := .own }}
{{- $env := dict "BATON_METRICS_HOST" "0.0.0.0" "BATON_ADDRESS" (printf "%s:9000" (include "baton.service" .root)) }}
{{- if $all.tls.allowUnencrypted }}
  {{- $_ := set $env "BATON_ALLOW_UNENCRYPTED" "true" }}
{{- else if not $all.tls.secretName }}
  {{- fail "API keys would cross the network unencrypted. Set tls.secretName, or tls.allowUnencrypted=true if a service mesh or a private network protects the connections." }}
{{- end }}
{{- if $all.config }}
  {{- $_ := set $env "BATON_CONFIG_FILE" "/etc/baton/config/baton.yaml" }}
{{- end }}
{{- if and $all.tls.secretName $all.tls.caKey }}
  {{- $_ := set $env "BATON_CA_FILE" (printf "/etc/baton/tls/%s" $all.tls.caKey) }}
{{- else if $all.tls.secretName }}
  {{- $_ := set $env "BATON_TLS" "true" }}
{{- end }}
{{- range list $own.env $all.env $values.env }}
  {{- range $name, $value := . }}{{ $_ := set $env $name $value }}{{ end }}
{{- end }}
{{- $tlsKeys := and $all.tls.secretName (append ($own.tlsKeys | default list) $all.tls.caKey | compact) }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "baton.metadata" . | nindent 2 }}
spec:
  {{- toYaml $own.deployment | nindent 2 }}
  # An old pod stops only when a new one is ready.
  strategy:
    rollingUpdate: { maxUnavailable: 0, maxSurge: 25% }
  selector:
    matchLabels: {{- include "baton.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "baton.labels" . | nindent 8 }}
      annotations: {{- merge (dict "checksum/config" (toYaml $all.config | sha256sum)) $values.podAnnotations | toYaml | nindent 8 }}
    spec:
      {{- mergeOverwrite (include "baton.podDefaults" . | fromYaml) $own.pod $values.podSpec | toYaml | nindent 6 }}
      containers:
        - name: {{ .role }}
          image: {{ printf "%s:%s" $all.image.repository ($all.image.tag | default .root.Chart.AppVersion) | quote }}
          imagePullPolicy: {{ $all.image.pullPolicy }}
          {{- toYaml $own.container | nindent 10 }}
          env:
            {{- range $name, $value := $env }}
            - name: {{ $name | quote }}
              {{ kindIs "map" $value | ternary "valueFrom" "value" }}: {{ toJson $value }}
            {{- end }}
          resources: {{ toJson $values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: tmp, mountPath: /tmp }
            {{- if $all.config }}
            - { name: config, mountPath: /etc/baton/config, readOnly: true }
            {{- end }}
            {{- if $tlsKeys }}
            - { name: tls, mountPath: /etc/baton/tls, readOnly: true }
            {{- end }}
            {{- range $values.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - { name: tmp, emptyDir: {} }
        {{- if $all.config }}
        - { name: config, configMap: { name: {{ .root.Release.Name }}-config } }
        {{- end }}
        {{- if $tlsKeys }}
        - name: tls
          secret:
            secretName: {{ $all.tls.secretName | quote }}
            items:
              {{- range uniq $tlsKeys }}
              - { key: {{ quote . }}, path: {{ quote . }} }
              {{- end }}
        {{- end }}
        {{- range $values.volumes }}
        - {{ toJson . }}
        {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "baton.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  # No pod is ready during a database outage. That must not block the drain of a node.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "baton.labels" . | nindent 6 }}
{{- if $all.podMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ .root.Release.Name }}-{{ .role }}
  labels: {{ toJson $all.podMonitor.labels }}
spec:
  selector:
    matchLabels: {{- include "baton.labels" . | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      # Otherwise the pod's namespace replaces Baton's label `namespace`.
      honorLabels: true
      relabelings:
        - { targetLabel: job, replacement: {{ eq .role "server" | ternary "baton" "baton-worker" }} }
        - { targetLabel: installation, replacement: {{ include "baton.installation" .root }} }
{{- end }}
{{- end }}

{{- define "baton.podDefaults" -}}
automountServiceAccountToken: false
enableServiceLinks: false
imagePullSecrets:
  {{- range .root.Values.image.pullSecrets }}
  - name: {{ quote . }}
  {{- end }}
securityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  seccompProfile: { type: RuntimeDefault }
topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {{- include "baton.labels" . | nindent 8 }}
{{- end }}
