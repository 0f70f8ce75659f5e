{{- if .Values.gateway.replicas }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "rookery.name" . }}-gateway
spec:
  {{- include "rookery.pods" (dict "role" "gateway" "Values" .Values "Release" .Release) | nindent 2 }}
{{- end }}
