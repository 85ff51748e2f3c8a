{{- with .Values.config }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $.Release.Name }}-config
data:
  baton.yaml: {{ toYaml . | quote }}
{{- end }}
