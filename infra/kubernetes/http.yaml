# The HTTP API. Each pod keeps its own replica of the ledger, so any number may run. Put an Ingress with TLS in front.
apiVersion: v1
kind: Service
metadata:
  name: http
  namespace: conclave
  labels: { app.kubernetes.io/name: conclave-http }
spec:
  selector: { app.kubernetes.io/name: conclave-http }
  ports:
    - { name: http, port: 8200, targetPort: http }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: http
  namespace: conclave
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: conclave-http }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: http
  namespace: conclave
  labels: { app.kubernetes.io/name: conclave-http }
spec:
  replicas: 2
  selector:
    matchLabels: { app.kubernetes.io/name: conclave-http }
  template:
    metadata:
      labels: { app.kubernetes.io/name: conclave-http }
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      # A service called conclave-… would set variables that the command takes for its own.
      enableServiceLinks: false
      containers:
        - name: http
          image: conclave
          imagePullPolicy: IfNotPresent
          # For task tokens, add the file signing-keys to the secret http-tokens, and these arguments:
          # --signing-keys=/tokens/signing-keys, --cors=https://shop.example.org
          args: [serve, --host=0.0.0.0, --port=8200, --tokens=/tokens/http-tokens.json]
          envFrom:
            - configMapRef: { name: fleet }
            - secretRef: { name: nats-login }
          ports:
            - { name: http, containerPort: 8200 }
          # Keep serving until the Service has stopped sending requests here. SIGTERM then finishes those in flight, within 9 s.
          lifecycle:
            preStop:
              exec:
                command: [sleep, '5']
          # It listens once it is connected to NATS, and is ready when it has read the ledger.
          startupProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 5
            failureThreshold: 60
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 5
          livenessProbe:
            httpGet: { path: /healthz, port: http }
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
            - { name: tokens, mountPath: /tokens, readOnly: true }
            - { name: scratch, mountPath: /tmp }
      volumes:
        - name: tokens
          secret: { secretName: http-tokens }
        - name: scratch
          emptyDir: {}
