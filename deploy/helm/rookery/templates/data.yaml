apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "rookery.name" . }}
spec:
  serviceName: {{ include "rookery.name" . }}-peers
  # No pod becomes ready alone, so they must start together.
  podManagementPolicy: Parallel
  {{- if .Values.data.manualUpdate }}
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  {{- else }}
  # Helm can remove the default partition, which OnDelete forbids, only if it has set it.
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}
  {{- end }}
  minReadySeconds: {{ .Values.data.minReadySeconds }}
  {{- include "rookery.pods" (dict "role" "data" "Values" .Values "Release" .Release) | nindent 2 }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ quote .Values.data.storage }}}}
        {{- with .Values.data.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
