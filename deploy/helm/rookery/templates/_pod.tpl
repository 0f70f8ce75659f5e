{{/* The name of all resources. It leaves room for the suffixes that Kubernetes adds. */}}
{{- define "rookery.name" -}}
{{ contains "rookery" .Release.Name | ternary .Release.Name (print "rookery-" .Release.Name) | trunc 52 | trimSuffix "-" }}
{{- end }}

{{/* The labels of the release's pods, for use between braces. */}}
{{- define "rookery.labels" -}}
app.kubernetes.io/name: rookery, app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{/* The selector and pod template of .role, which is data or gateway. */}}
{{- define "rookery.pods" -}}
{{- $pool := get .Values .role -}}
{{- $admin := .Values.admin | default dict -}}
{{- $open := and $admin.token $admin.tlsSecretName -}}
{{- $stopWait := eq .role "data" | ternary (dig "stopWaitSeconds" 3600 $pool) 0 | int -}}
{{- $labels := printf "{%s, app.kubernetes.io/component: %s}" (include "rookery.labels" .) .role -}}
replicas: {{ $pool.replicas }}
selector:
  matchLabels: {{ $labels }}
template:
  metadata:
    labels: {{ $labels }}
    annotations: {{ merge (dict "checksum/settings" (toYaml .Values.settings | sha256sum)) .Values.podAnnotations | toJson }}
  spec:
    automountServiceAccountToken: false
    enableServiceLinks: false
    terminationGracePeriodSeconds: {{ add $stopWait .Values.terminationGracePeriodSeconds }}
    imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
    nodeSelector: {{ toJson $pool.nodeSelector }}
    tolerations: {{ toJson $pool.tolerations }}
    {{- if $pool.onePerMachine }}
    affinity:
      podAntiAffinity:
        requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels: {{ $labels }}
    {{- end }}
    topologySpreadConstraints:
      - topologyKey: topology.kubernetes.io/zone
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {{ $labels }}
    securityContext:
      runAsNonRoot: true
      fsGroup: 65532
      fsGroupChangePolicy: OnRootMismatch
      seccompProfile: {type: RuntimeDefault}
    containers:
      - name: rookery
        image: {{ required "set image to one that you built from deploy/Containerfile" .Values.image | quote }}
        args:
          - serve
          - --config=/etc/rookery/rookery.yaml
          - --public-url={{ required "set publicURL, such as wss://chat.example.org" .Values.publicURL }}
          - --metrics-listen=0.0.0.0:9091
          {{- if $open }}
          - --admin=0.0.0.0:9090
          {{- end }}
          - --gossip=0.0.0.0:7946
          - --peer=0.0.0.0:7947
          - --advertise=$(POD_IP)
          - --join={{ include "rookery.name" . }}-peers.{{ .Release.Namespace }}.svc:7946
          - --cluster-secret-file=/run/secrets/rookery/cluster-secret
          {{- if eq .role "data" }}
          {{- /* A majority, so that empty pods cannot create a second cluster. */}}
          - --bootstrap-expect={{ div $pool.replicas 2 | add1 | max 3 | min $pool.replicas }}
          - --node-name=$(POD_NAME)
          {{- else }}
          - --roles=gateway
          {{- end }}
        env:
          - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
          - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          {{- /* Variables, so that rookery ctl finds them too. */}}
          {{- if $admin.token }}
          - {name: ROOKERY_ADMIN_TOKEN_FILE, value: /run/secrets/rookery/admin-token}
          {{- end }}
          {{- if $admin.tlsSecretName }}
          - {name: ROOKERY_ADMIN_TLS_CERT, value: /run/secrets/admin-tls/tls.crt}
          - {name: ROOKERY_ADMIN_TLS_KEY, value: /run/secrets/admin-tls/tls.key}
          {{- end }}
        ports:
          - {name: clients, containerPort: 8080}
          - {name: metrics, containerPort: 9091}
          {{- if $open }}
          - {name: admin, containerPort: 9090}
          {{- end }}
        # Verifying a large store can take minutes.
        startupProbe: {httpGet: {path: /healthz, port: 9091}, periodSeconds: 2, failureThreshold: 900}
        # A hung node cannot redirect its clients, so it does not get the time for that.
        livenessProbe: {httpGet: {path: /healthz, port: 9091}, timeoutSeconds: 5, failureThreshold: 6, terminationGracePeriodSeconds: {{ max 1 .Values.terminationGracePeriodSeconds | min 60 }}}
        readinessProbe: {httpGet: {path: /servingz, port: 9091}, timeoutSeconds: 2, periodSeconds: 2}
        lifecycle:
          {{- if $stopWait }}
          # The StatefulSet controller may delete this pod while another is down.
          preStop: {exec: {command: [rookery, ctl, drain, --when-safe, --wait={{ $stopWait }}s]}}
          {{- else }}
          preStop: {exec: {command: [rookery, ctl, drain]}}
          {{- end }}
        resources: {{ toJson $pool.resources }}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        volumeMounts:
          - {name: data, mountPath: /data}
          - {name: settings, mountPath: /etc/rookery, readOnly: true}
          - {name: secret, mountPath: /run/secrets/rookery, readOnly: true}
          {{- if $admin.tlsSecretName }}
          - {name: admin-tls, mountPath: /run/secrets/admin-tls, readOnly: true}
          {{- end }}
    volumes:
      {{- with $admin.tlsSecretName }}
      - name: admin-tls
        secret: {secretName: {{ quote . }}, defaultMode: 0440}
      {{- end }}
      - name: settings
        configMap: {name: {{ include "rookery.name" . }}}
      - name: secret
        secret:
          secretName: {{ required "set secretName to a Secret with the key cluster-secret" .Values.secretName | quote }}
          defaultMode: 0440
      {{- if eq .role "gateway" }}
      - {name: data, emptyDir: {}}
      {{- end }}
{{- end }}
