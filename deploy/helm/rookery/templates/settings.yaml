{{- range list "data" "listen" "admin" "admin-token-file" "admin-tls-cert" "admin-tls-key" "public-url" "metrics-listen" "gossip" "peer" "advertise" "join" "cluster-secret-file" "bootstrap-expect" "node-name" "roles" }}
{{- if hasKey $.Values.settings . }}{{ fail (printf "remove settings.%s: the chart decides it" .) }}{{ end }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "rookery.name" . }}
data:
  rookery.yaml: |
    {{- toYaml .Values.settings | nindent 4 }}
