{{- define "baton.worker" }}
{{- $values := .Values.worker }}
deployment:
  {{- if not $values.autoscaling.enabled }}
  replicas: {{ $values.replicas }}
  {{- end }}
  # Longer than a lease: a worker that crashes on its first jobs halts the rollout.
  minReadySeconds: 10
pod:
  terminationGracePeriodSeconds: {{ add $values.drainSeconds 15 }}
  {{- if $values.containers.images }}
  serviceAccountName: {{ .Release.Name }}-worker
  automountServiceAccountToken: true
  {{- end }}
container:
  args:
    - worker
    - --slots={{ int $values.slots }}
    - --drain-timeout-ms={{ int $values.drainSeconds }}s
    {{- with $values.queues }}
    - {{ printf "--queues=%s" (join "," .) | quote }}
    {{- end }}
    {{- if $values.containers.images }}
    - --built-in
    {{- end }}
    {{- range $values.args }}
    - {{ quote . }}
    {{- end }}
  ports:
    - { name: metrics, containerPort: 9091 }
  startupProbe:
    httpGet: { path: /metrics, port: metrics }
    periodSeconds: 2
    timeoutSeconds: 2
    failureThreshold: 150
  # Fails when a handler blocks the event loop for a minute.
  livenessProbe:
    httpGet: { path: /metrics, port: metrics }
    timeoutSeconds: 5
    failureThreshold: 6
  # A worker that cannot connect halts the rollout.
  readinessProbe:
    httpGet: { path: /ready, port: metrics }
    timeoutSeconds: 5
env:
  BATON_NAMESPACE: {{ quote $values.namespace }}
  BATON_WORKER_METRICS_PORT: "9091"
  BATON_API_KEY: { secretKeyRef: { name: {{ quote $values.secretName }}, key: BATON_API_KEY } }
  {{- with $values.containers.images }}
  BATON_TASKS_CONTAINER_IMAGES: {{ join "," . | quote }}
  BATON_TASKS_CONTAINER_RUNNER: kubernetes
  BATON_TASKS_CONTAINER_NAMESPACE: {{ quote $values.containers.namespace }}
  BATON_TASKS_CONTAINER_INSTALLATION: {{ include "baton.installation" $ | replace "/" "." | quote }}
  {{- with $values.containers.annotations }}
  BATON_TASKS_CONTAINER_ANNOTATIONS: {{ toJson . | quote }}
  {{- end }}
  {{- with $values.containers.nodeSelector }}
  BATON_TASKS_CONTAINER_NODE_SELECTOR: {{ toJson . | quote }}
  {{- end }}
  {{- with $values.containers.tolerations }}
  BATON_TASKS_CONTAINER_TOLERATIONS: {{ toJson . | quote }}
  {{- end }}
  {{- end }}
{{- end }}

{{- if .Values.worker.enabled }}
{{- include "baton.workload" (dict "root" . "role" "worker" "own" (include "baton.worker" . | fromYaml)) }}
{{- end }}
