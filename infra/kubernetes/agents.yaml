# The agents: each pod's name is its id, so one that comes again takes its own place in the fleet.
apiVersion: v1
kind: Service
metadata:
  name: agents
  namespace: conclave
  labels: { app.kubernetes.io/name: conclave-agent }
spec:
  # Nobody calls an agent; a StatefulSet needs it for the pods' names.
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
      # The fleet hears first that this agent drains, while the pod is taken out of everything else: what it runs goes on, nothing
      # new comes. SIGTERM then gives it 10 s to finish, hands back the rest, resigns if it leads, and goes. Time for both:
      # 5 s to ask, 10 s to finish, 2 s for the goodbye, and some to start and to end.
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
            - --replicas=3
            - --health=0.0.0.0:8201
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
          envFrom:
            - configMapRef: { name: fleet }
            - secretRef: { name: nats-login }
          ports:
            - { name: health, containerPort: 8201 }
          # If nobody leads, or NATS is away, it is not worth more than 5 s: SIGTERM comes all the same.
          lifecycle:
            preStop:
              exec:
                command: [sh, -c, 'conclave drain "$POD_NAME" --timeout 5000']
          # Joined, connected and not leaving. An update goes on to the next pod only then.
          readinessProbe:
            httpGet: { path: /readyz, port: health }
            periodSeconds: 5
            timeoutSeconds: 3
          # Its event loop turns. Nothing else: a NATS that is away is no reason to restart an agent at work.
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
