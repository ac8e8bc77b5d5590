# An optional nightly backup into dated folders of a volume: add this file to kustomization.yaml. Nothing removes old backups.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: backups
  namespace: conclave
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: { storage: 50Gi }
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: backup
  namespace: conclave
  labels: { app.kubernetes.io/name: conclave-backup }
spec:
  schedule: '0 3 * * *'
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      template:
        metadata:
          labels: { app.kubernetes.io/name: conclave-backup }
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 1000
            runAsGroup: 1000
            fsGroup: 1000
            # Otherwise each run would open the earlier backups to the group.
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: { type: RuntimeDefault }
          # A service called conclave-… would set variables that the command takes for its own.
          enableServiceLinks: false
          containers:
            - name: backup
              image: conclave
              imagePullPolicy: IfNotPresent
              command: [/usr/bin/tini, --, sh, -c]
              # Kubernetes turns $$ into $.
              args: ['exec conclave backup "/backups/$$(date -u +%Y-%m-%dT%H%M%SZ)"']
              envFrom:
                - configMapRef: { name: fleet }
                - secretRef: { name: nats-login }
              volumeMounts:
                - { name: backups, mountPath: /backups }
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: { drop: [ALL] }
          volumes:
            - name: backups
              persistentVolumeClaim: { claimName: backups }
