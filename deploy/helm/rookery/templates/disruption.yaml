{{- range $role := list "data" "gateway" }}
{{- if (get $.Values $role).replicas }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "rookery.name" $ }}-{{ $role }}
spec:
  # Any two data nodes may be the majority of a shard.
  maxUnavailable: 1
  selector:
    matchLabels: { {{- include "rookery.labels" $ }}, app.kubernetes.io/component: {{ $role }}}
{{- end }}
{{- end }}
