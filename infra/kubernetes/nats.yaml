# Three NATS servers with the configuration of infra/nats/three-nodes. Leave this file out where a NATS of your own runs, and
# name it in fleet-config.yaml.
apiVersion: v1
kind: ConfigMap
metadata:
  name: nats
  namespace: conclave
data:
  node.conf: |
    server_name: $NATS_SERVER_NAME
    include cluster.conf
  server.conf: |
    # Settings shared by all servers. Not a complete configuration: one-node.conf and the others include it.
    #
    # Required environment variables. A server that lacks one names it and does not start:
    #   NATS_LISTEN          where clients connect, as 10.0.0.1:4222
    #   NATS_MONITOR_LISTEN  /healthz, /varz and so on, without authentication: 127.0.0.1:8222
    #   NATS_STORE_DIR       JetStream's folder; no two servers may share one
    #   NATS_STORE_MAX       JetStream's disk limit, as 20GB; at least 2 GB for each fleet
    #   NATS_USER, NATS_PASSWORD  how clients log in; the command `conclave` reads the same two. The server parses them as
    #                        configuration, so start each with a letter, use only letters and digits, and add no quotes:
    #                        NATS_PASSWORD=p$(openssl rand -hex 16)
    #   NATS_SYSTEM_PASSWORD  the password of the monitoring user `system`

    listen: $NATS_LISTEN
    http: $NATS_MONITOR_LISTEN

    authorization {
      users: [{ user: $NATS_USER, password: $NATS_PASSWORD }]
    }
    # For `nats server list` and the like. It sees all servers and connections, and nothing of a fleet.
    accounts {
      $SYS { users: [{ user: system, password: $NATS_SYSTEM_PASSWORD }] }
    }

    jetstream {
      store_dir: $NATS_STORE_DIR
      max_file_store: $NATS_STORE_MAX
      max_memory_store: 64MB
      # Written to disk before it is acknowledged. Without this line an acknowledgement means "soon on disk".
      sync_interval: always
    }

    # Must be at least twice the setting entryBytesMax.
    max_payload: 1MB
    # Two for an agent, one more while it leads, one for a client.
    max_connections: 65536
    # At SIGUSR2, clients are moved to the other servers over this long; a leader hands over at once.
    lame_duck_duration: 30s
    lame_duck_grace_period: 5s
  cluster.conf: |
    # The cluster of three. In addition to the variables of server.conf:
    #   NATS_ROUTE_LISTEN    where the other servers connect, as 10.0.0.1:6222
    #   NATS_ROUTES          the three of them: [nats://route:SECRET@10.0.0.1:6222, nats://route:SECRET@10.0.0.2:6222, …]
    #   NATS_ROUTE_PASSWORD  the SECRET of those
    include ../server.conf

    cluster {
      name: conclave
      listen: $NATS_ROUTE_LISTEN
      routes: $NATS_ROUTES
      # Drops a silent route within seconds. The default is 30 s between pings. Needs nats-server 2.10.10.
      ping_interval: "2s"
      authorization {
        user: route
        password: $NATS_ROUTE_PASSWORD
      }
    }
---
apiVersion: v1
kind: Service
metadata:
  name: nats
  namespace: conclave
  labels: { app.kubernetes.io/name: nats }
spec:
  # Servers find each other by these DNS names, so they must resolve before a server is ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: nats }
  ports:
    - { name: client, port: 4222 }
    - { name: route, port: 6222 }
    - { name: monitor, port: 8222 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: nats
  namespace: conclave
spec:
  # Two of three are needed to acknowledge anything.
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: nats }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: nats
  namespace: conclave
  labels: { app.kubernetes.io/name: nats }
spec:
  serviceName: nats
  replicas: 3
  # The servers need each other to become ready, so starting them in order would deadlock.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: nats }
  template:
    metadata:
      labels: { app.kubernetes.io/name: nats }
    spec:
      # Lame duck mode takes 30 s.
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app.kubernetes.io/name: nats }
      containers:
        - name: nats
          image: nats:2.15.4-alpine
          command: [nats-server]
          args: [-P, /run/nats/nats.pid, -c, /etc/nats/three-nodes/node.conf]
          env:
            - name: NATS_SERVER_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: NATS_LISTEN, value: '0.0.0.0:4222' }
            # The probes come from outside of the pod.
            - { name: NATS_MONITOR_LISTEN, value: '0.0.0.0:8222' }
            # Below the memory limit, or reads of old large values can take the server past it.
            - { name: GOMEMLIMIT, value: 768MiB }
            - { name: NATS_STORE_DIR, value: /data }
            - { name: NATS_STORE_MAX, value: 18GB }
            - { name: NATS_ROUTE_LISTEN, value: '0.0.0.0:6222' }
            - name: NATS_USER
              valueFrom: { secretKeyRef: { name: nats-login, key: NATS_USER } }
            - name: NATS_PASSWORD
              valueFrom: { secretKeyRef: { name: nats-login, key: NATS_PASSWORD } }
            - name: NATS_SYSTEM_PASSWORD
              valueFrom: { secretKeyRef: { name: nats-routes, key: NATS_SYSTEM_PASSWORD } }
            - name: NATS_ROUTE_PASSWORD
              valueFrom: { secretKeyRef: { name: nats-routes, key: NATS_ROUTE_PASSWORD } }
            - name: NATS_ROUTES
              value: '["nats://route:$(NATS_ROUTE_PASSWORD)@nats-0.nats:6222", "nats://route:$(NATS_ROUTE_PASSWORD)@nats-1.nats:6222", "nats://route:$(NATS_ROUTE_PASSWORD)@nats-2.nats:6222"]'
          ports:
            - { name: client, containerPort: 4222 }
            - { name: route, containerPort: 6222 }
            - { name: monitor, containerPort: 8222 }
          lifecycle:
            preStop:
              exec: { command: [nats-server, --signal, ldm=/run/nats/nats.pid] }
          startupProbe:
            httpGet: { path: /healthz, port: monitor }
            periodSeconds: 5
            failureThreshold: 60
          readinessProbe:
            httpGet: { path: '/healthz?js-server-only=true', port: monitor }
            periodSeconds: 10
          livenessProbe:
            httpGet: { path: '/healthz?js-enabled-only=true', port: monitor }
            periodSeconds: 30
          resources:
            requests: { cpu: 250m, memory: 256Mi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: run, mountPath: /run/nats }
            - { name: configuration, mountPath: /etc/nats, readOnly: true }
      volumes:
        - name: run
          emptyDir: {}
        - name: configuration
          configMap:
            name: nats
            items:
              - { key: server.conf, path: server.conf }
              - { key: cluster.conf, path: three-nodes/cluster.conf }
              - { key: node.conf, path: three-nodes/node.conf }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 20Gi }
