# Values for the official NATS Helm chart, in place of nats.yaml. By default that chart has JetStream off, and acknowledges
# writes before they are on disk. docs/guides/deploy.md has the commands.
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
    tag: 2.15.1-alpine
  merge:
    envFrom:
      - secretRef: { name: nats-login }

podTemplate:
  topologySpreadConstraints:
    kubernetes.io/hostname: { maxSkew: 1, whenUnsatisfiable: ScheduleAnyway }
