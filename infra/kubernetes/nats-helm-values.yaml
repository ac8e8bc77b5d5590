# Values for the official NATS Helm chart, in place of nats.yaml. By default that chart has JetStream off, and acknowledges
# writes before they are on disk. These values were rendered with its version 2.14.2. The address for fleet-config.yaml is nats://nats:4222.
#   helm repo add nats https://nats-io.github.io/k8s/helm/charts/
#   helm install nats nats/nats -n conclave -f infra/kubernetes/nats-helm-values.yaml
fullnameOverride: nats

config:
  cluster:
    enabled: true
    replicas: 3
    merge:
      # Drops a silent route within seconds. The default is 30 s between pings.
      ping_interval: 2s
  jetstream:
    enabled: true
    fileStore:
      pvc:
        # Each fleet reserves up to 2 GiB on each server, and 4 GiB more with its first large value or cold task.
        size: 20Gi
    merge:
      sync_interval: always
  merge:
    authorization:
      # The chart writes what stands between << and >> without quotes, so the server reads these from its environment.
      users: [{ user: << $NATS_USER >>, password: << $NATS_PASSWORD >> }]

container:
  env:
    # Each read of an old large value loads a whole block, which the server otherwise keeps for long.
    GOMEMLIMIT: 768MiB
  image:
    # Older servers compact a stream without fsync.
    tag: 2.15.4-alpine
  merge:
    envFrom:
      - secretRef: { name: nats-login }
    # The namespace enforces the `restricted` Pod Security level. Give this to any further container too, such as promExporter.
    securityContext: &restricted
      allowPrivilegeEscalation: false
      readOnlyRootFilesystem: true
      capabilities: { drop: [ALL] }

reloader:
  merge:
    securityContext: *restricted

# No value can give its test pod a security context.
natsBox:
  enabled: false

podTemplate:
  merge:
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
  topologySpreadConstraints:
    kubernetes.io/hostname: { maxSkew: 1, whenUnsatisfiable: ScheduleAnyway }
