{{- /*
With podManagementPolicy Parallel, which cannot be changed, the StatefulSet controller deletes the last
pod even while an earlier one is down. So this Job holds an upgrade back until the cluster is OK. It asks
the metrics port, which the pods of earlier charts have too. A rollback must not wait for the pod that it repairs.
*/}}
{{- if not .Values.data.manualUpdate }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "rookery.name" . }}-check
  annotations:
    helm.sh/hook: pre-upgrade
    {{- /* helm uninstall does not delete hooks. So Helm deletes a failed Job too, and first prints its log. */}}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  {{- /* For a Job that an interrupted helm leaves behind. */}}
  ttlSecondsAfterFinished: 600
  template:
    metadata:
      labels: { {{- include "rookery.labels" . }}, app.kubernetes.io/component: check}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.data.nodeSelector }}
      tolerations: {{ toJson .Values.data.tolerations }}
      securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: check
          image: {{ quote .Values.image }}
          args:
            - ctl
            - status
            - --check
            - --wait={{ .Values.data.upgradeWait | default "4m" }}
            - --metrics={{ include "rookery.name" . }}-peers.{{ .Release.Namespace }}.svc:9091
            {{- /* Argo CD renders every sync as an installation, and runs this Job before the first one too. */}}
            {{- if .Release.IsInstall }}
            - --allow-absent
            {{- end }}
          resources: {requests: {cpu: 50m, memory: 64Mi}, limits: {memory: 256Mi}}
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
{{- end }}
