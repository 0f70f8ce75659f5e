# Required: the image that you built from deploy/Containerfile, with its tag.
image: ""
imagePullSecrets: []

# Required: the WebSocket URL at which clients reach the Service, such as wss://chat.example.org.
publicURL: ""

# Required: a Secret with the key cluster-secret. All its keys become files in /run/secrets/rookery.
secretName: ""

# Further settings for every node, as in docs/reference/configuration.md.
settings: {}

# The admin address. It stays on each pod's loopback unless both values are set.
admin:
  # Require the token in the key admin-token of the Secret above.
  token: false
  # A Secret of type kubernetes.io/tls. With the token, it opens port 9090 and the Service NAME-admin.
  tlsSecretName: ""

# Data nodes hold the replicas. Read docs/operators/kubernetes.md before you lower their number.
data:
  replicas: 3
  storage: 20Gi
  storageClass: ""
  # Two replicas on one machine fail together. Turn this off only for a trial.
  onePerMachine: true
  # The time that a restarted node gets to catch up, before an update restarts the next.
  minReadySeconds: 30
  # How long helm upgrade waits for the cluster to be OK. Keep it below helm's --timeout.
  upgradeWait: 4m
  # How long a deleted pod keeps running while a majority needs it. It adds to terminationGracePeriodSeconds.
  stopWaitSeconds: 3600
  # For repairing a broken pod: helm upgrade does not wait, and a pod is updated only when you delete it.
  manualUpdate: false
  resources:
    requests: {cpu: 500m, memory: 1Gi}
  nodeSelector: {}
  tolerations: []

# Gateways hold only connections. If there are any, the Service sends all clients to them.
gateway:
  replicas: 0
  resources:
    requests: {cpu: 500m, memory: 512Mi}
  nodeSelector: {}
  tolerations: []

service:
  type: ClusterIP
  port: 8080
  annotations: {}

podAnnotations: {}

# A pod with very many clients takes up to 30 minutes to redirect them, and one with few takes about 15 s.
# If you set drain-timeout, keep this above twice that: once for the drain, and once for the shutdown.
terminationGracePeriodSeconds: 1860

# Scraping by the Prometheus Operator.
podMonitor:
  enabled: false
  labels: {}
