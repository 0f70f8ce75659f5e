{{- range list "data" "listen" "admin" "public-url" "metrics-listen" "gossip" "peer" "advertise" "join" "cluster-secret-file" "bootstrap-expect" "node-name" "roles" }}
{{- if hasKey $.Values.settings . }}{{ fail (printf "remove settings.%s: the chart decides it" .) }}{{ end }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "rookery.name" . }}
data:
  rookery.yaml: |
    {{- toYaml .Values.settings | nindent 4 }}
