# Configuration shared by agents and HTTP servers, and example handlers. examples/billing replaces those with an application.
apiVersion: v1
kind: ConfigMap
metadata:
  name: fleet
  namespace: conclave
data:
  NATS_URL: nats://nats-0.nats:4222,nats://nats-1.nats:4222,nats://nats-2.nats:4222
  CONCLAVE_FLEET: default
  # Matches nats.yaml; agents cannot query this server setting.
  CONCLAVE_FSYNC: always
  CONCLAVE_LOG: info
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: handlers
  namespace: conclave
data:
  handlers.mjs: |
    export const tasks = {
      echo: (task) => task.payload,
    };
    export const vote = () => 'approve';
