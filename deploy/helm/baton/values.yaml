# docs/deploying.md shows how to install the chart.

image:
  # Where you pushed the image of deploy/Dockerfile.
  repository: baton
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# The Service of the servers. Default: the name of the release.
serviceName: ""

tls:
  # A Secret with tls.crt and tls.key for the name of the Service.
  secretName: ""
  # true: install without that Secret, as in a service mesh. Baton then sends API keys unencrypted, and also the passwords of brokers
  # and channels that have no TLS.
  allowUnencrypted: false
  # Key of the CA's certificate in that Secret. Empty: workers trust the public CAs.
  caKey: ca.crt

# The configuration file of servers and workers: see docs/configuration.md. Variables override it. A change restarts the pods.
config: {}

# Variables of servers and workers. They override those that the chart sets. A value is a string or a `valueFrom`:
#   BATON_LOG_LEVEL: debug
#   BATON_JWT_SECRET: { secretKeyRef: { name: identity, key: secret } }
env: {}

server:
  # false: a release of only workers, for the servers behind `serviceName`.
  enabled: true
  replicas: 3
  # A Secret with DATABASE_URL, BATON_ADMIN_KEY and BATON_SECRETS_KEY.
  secretName: baton
  # Host names that HTTP accepts besides those of the Service, such as that of your Ingress.
  allowedHosts: []
  serviceAnnotations: {}
  env: {}
  resources:
    requests: { cpu: 500m, memory: 512Mi }
  volumes: []
  volumeMounts: []
  podAnnotations: {}
  # More fields of the pod, such as nodeSelector, tolerations or serviceAccountName.
  podSpec: {}

worker:
  enabled: true
  # Ignored with autoscaling.
  replicas: 2
  # A Secret with BATON_API_KEY.
  secretName: baton-worker
  # Baton's namespace, not that of Kubernetes.
  namespace: default
  # Default: "default" and the queues of the tasks.
  queues: []
  slots: 10
  # How long running jobs can continue when their pod stops. Then they start again on another worker.
  drainSeconds: 300
  # More options of `baton worker`, such as ["--tasks", "tasks.ts"]. With --tasks, the built-in tasks need --built-in.
  args: []
  env: {}
  resources:
    requests: { cpu: 250m, memory: 256Mi }
  volumes: []
  volumeMounts: []
  podAnnotations: {}
  podSpec: {}
  # Runs the task `container` as Kubernetes Jobs: see docs/containers.md.
  containers:
    # The allowed images. Empty: workers get no access to the Kubernetes API.
    images: []
    # An existing namespace for the Jobs. Workers can run any pod there, and so read all its Secrets.
    namespace: ""
    # Of the Jobs' pods.
    annotations: {}
    nodeSelector: {}
    tolerations: []
  # Needs KEDA and `queues`. Aims at one slot for each queued or running job.
  autoscaling:
    enabled: false
    replicasMin: 1
    replicasMax: 20
    prometheusUrl: ""
    # Label matchers that select the servers' metrics. Default: the labels that `podMonitor` adds.
    selector: ""

# Needs the Prometheus Operator.
podMonitor:
  enabled: false
  labels: {}
