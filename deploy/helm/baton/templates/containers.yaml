{{- $containers := .Values.worker.containers }}
{{- if and .Values.worker.enabled $containers.images }}
{{- if has $containers.namespace (list "" .Release.Namespace) }}
  {{- fail "worker.containers.namespace must name another namespace than that of the release: workers could read the servers' Secret" }}
{{- end }}
{{- $role := printf "%s-%s-worker" .Release.Namespace .Release.Name }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "baton.metadata" (dict "root" . "role" "worker") | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: {{ $role }}, namespace: {{ quote $containers.namespace }} }
rules:
  - { apiGroups: [batch], resources: [jobs], verbs: [create, get, list, patch, delete] }
  - { apiGroups: [""], resources: [secrets], verbs: [create] }
  - { apiGroups: [""], resources: [pods], verbs: [list] }
  - { apiGroups: [""], resources: [pods/log], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: {{ $role }}, namespace: {{ quote $containers.namespace }} }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $role }} }
subjects:
  - { kind: ServiceAccount, name: {{ .Release.Name }}-worker, namespace: {{ quote .Release.Namespace }} }
{{- end }}
