apiVersion: v1
kind: Service
metadata:
  name: {{ include "rookery.name" . }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  {{- if ne .Values.service.type "ClusterIP" }}
  # Limits apply per client address, so the nodes must see it.
  externalTrafficPolicy: Local
  {{- end }}
  selector: { {{- include "rookery.labels" . }}, app.kubernetes.io/component: {{ empty .Values.gateway.replicas | ternary "data" "gateway" }}}
  ports:
    - {name: clients, port: {{ .Values.service.port }}, targetPort: clients}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "rookery.name" . }}-peers
spec:
  clusterIP: None
  # The nodes must find each other before they are ready.
  publishNotReadyAddresses: true
  selector: { {{- include "rookery.labels" . }}, app.kubernetes.io/component: data}
  ports:
    - {name: gossip, port: 7946}
    - {name: peer, port: 7947}
{{- if and (.Values.admin).token (.Values.admin).tlsSecretName }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "rookery.name" . }}-admin
spec:
  # The operator needs the status most when no pod is ready.
  publishNotReadyAddresses: true
  selector: { {{- include "rookery.labels" . }}, app.kubernetes.io/component: data}
  ports:
    - {name: admin, port: 9090}
{{- end }}
