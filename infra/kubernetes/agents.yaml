# The agents: each pod's name is its agent id, so a restarted pod replaces its predecessor.
apiVersion: v1
kind: Service
metadata:
  name: agents
  namespace: conclave
  labels: { app.kubernetes.io/name: conclave-agent }
spec:
  # Agents receive no traffic; the StatefulSet needs this Service for the pods' names.
  clusterIP: None
  selector: { app.kubernetes.io/name: conclave-agent }
  ports:
    - { name: health, port: 8201 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: agents
  namespace: conclave
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: conclave-agent }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: agent
  namespace: conclave
  labels: { app.kubernetes.io/name: conclave-agent }
spec:
  serviceName: agents
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: conclave-agent }
  template:
    metadata:
      labels: { app.kubernetes.io/name: conclave-agent }
    spec:
      # The preStop hook drains the agent: running tasks continue, and it gets no new ones. After SIGTERM it has 10 s to
      # finish, hand back the remaining tasks, and resign if it leads. The grace period covers both:
      # 5 s for the hook, 10 s to leave, and a margin.
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: conclave-agent }
      # A service called conclave-… would set variables that the command takes for its own.
      enableServiceLinks: false
      containers:
        - name: agent
          image: conclave
          imagePullPolicy: IfNotPresent
          args:
            - agent
            - --id=$(POD_NAME)
            - --module=/handlers/handlers.mjs
            - --slots=4
            # The Job in init.yaml creates the ledger.
            - --no-create-ledger
            - --health=0.0.0.0:8201
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            # A larger young generation means fewer garbage collections.
            - name: NODE_OPTIONS
              value: --max-semi-space-size=64
          envFrom:
            - configMapRef: { name: fleet }
            - secretRef: { name: nats-login }
          ports:
            - { name: health, containerPort: 8201 }
          # Give up after 5 s if there is no leader or no NATS. SIGTERM follows either way.
          lifecycle:
            preStop:
              exec:
                command: [sh, -c, 'conclave drain "$POD_NAME" --timeout 5000']
          # Joined, connected and not leaving. An update goes on to the next pod only then.
          readinessProbe:
            httpGet: { path: /readyz, port: health }
            periodSeconds: 5
            timeoutSeconds: 3
          # Checks only the event loop: a NATS outage is no reason to restart a working agent.
          livenessProbe:
            httpGet: { path: /healthz, port: health }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # The limit fits a fleet that is full under the default settings: docs/guides/scaling.md has the rule.
          resources:
            requests: { cpu: 100m, memory: 256Mi }
            limits: { memory: 3Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: handlers, mountPath: /handlers, readOnly: true }
            - { name: scratch, mountPath: /tmp }
      volumes:
        - name: handlers
          configMap: { name: handlers }
        - name: scratch
          emptyDir: {}
