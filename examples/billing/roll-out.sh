#!/bin/sh
# Runs `conclave check` with the image that kubernetes/kustomization.yaml names, and rolls that image out only if the check passes.
set -eu
cd "$(dirname "$0")"
job="check-$(date +%s)-$$"

kubectl apply -k kubernetes --selector app.kubernetes.io/name=conclave-check
kubectl -n conclave create job "$job" --from=cronjob/check
# A Job gets its first condition when it has succeeded or failed.
kubectl -n conclave wait "job/$job" --for=jsonpath='{.status.conditions[0].status}'=True --timeout=16m
kubectl -n conclave logs --selector "job-name=$job" --tail=-1

case $(kubectl -n conclave get "job/$job" -o jsonpath='{.status.conditions[0].type}') in
  SuccessCriteriaMet | Complete) kubectl apply -k kubernetes ;;
  *)
    echo 'the check has failed, so nothing was rolled out' >&2
    exit 1
    ;;
esac
