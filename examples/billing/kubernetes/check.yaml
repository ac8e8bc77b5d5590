# Replays the open tasks on the new image. This CronJob never fires: it is the template from which roll-out.sh creates a Job.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: check
  labels: { app.kubernetes.io/name: conclave-check }
spec:
  suspend: true
  schedule: '@yearly'
  jobTemplate:
    spec:
      backoffLimit: 0
      activeDeadlineSeconds: 900
      ttlSecondsAfterFinished: 3600
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 1000
            runAsGroup: 1000
            seccompProfile: { type: RuntimeDefault }
          containers:
            - name: check
              image: localhost/conclave
              args: [check, src/agent.js]
              # Give it whatever the module needs in order to load, as you do for the agents.
              envFrom:
                - configMapRef: { name: fleet }
                - secretRef: { name: nats-login }
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: { drop: [ALL] }
              volumeMounts:
                - { name: scratch, mountPath: /tmp }
          volumes:
            - { name: scratch, emptyDir: {} }
