{{- $scaling := .Values.worker.autoscaling }}
{{- if and .Values.worker.enabled $scaling.enabled }}
{{- if not .Values.worker.queues }}
  {{- fail "worker.autoscaling needs worker.queues: the queues whose jobs it counts" }}
{{- end }}
{{- if not (or $scaling.selector .Values.podMonitor.enabled) }}
  {{- fail "worker.autoscaling needs podMonitor.enabled, or worker.autoscaling.selector for your own scrape configuration" }}
{{- end }}
{{- $servers := $scaling.selector | default (printf "installation=%q" (include "baton.installation" .)) }}
{{- $names := list }}
{{- range .Values.worker.queues }}{{ $names = append $names (regexQuoteMeta .) }}{{ end }}
{{- $queues := printf "%s, namespace=%q, queue=~%q" $servers .Values.worker.namespace (join "|" $names) }}
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {{- include "baton.metadata" (dict "root" . "role" "worker") | nindent 2 }}
spec:
  scaleTargetRef:
    name: {{ .Release.Name }}-worker
  minReplicaCount: {{ $scaling.replicasMin }}
  maxReplicaCount: {{ $scaling.replicasMax }}
  triggers:
    - type: prometheus
      metadata:
        serverAddress: {{ required "worker.autoscaling needs worker.autoscaling.prometheusUrl" $scaling.prometheusUrl | quote }}
        threshold: {{ quote .Values.worker.slots }}
        # Missing metrics are an error that keeps the replicas. They must not count as an empty queue.
        ignoreNullValues: "false"
        # Running jobs, and queued ones unless they are paused. `max`: two servers can report during a change of leader.
        query: |
          sum(max by (queue, state) (
            baton_queue_jobs{ {{ $queues }}, state="running" }
            or baton_queue_jobs{ {{ $queues }}, state="queued" }
              unless ignoring (state) baton_queue_is_paused == 1
          ))
          or 0 * max(baton_servers{ {{ $servers }} })
{{- end }}
