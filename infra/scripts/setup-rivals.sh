#!/usr/bin/env bash
# Installs the systems that `make bench` compares Conclave with into .local/rivals: BullMQ, graphile-worker, DBOS, Restate, Temporal's SDK
# and the JetStream client from npm, and Redis, PostgreSQL, etcd and Temporal's server as programs.
# Prints `SKIPPED: reason` for each one that it cannot install; the benchmark then leaves that rival out.
#
# They are not in package.json, because neither the product nor its tests need them, and every contributor would
# have to install two database clients.
set -uo pipefail

packages=(bullmq@6.9.14 ioredis@6.2.0 graphile-worker@0.18.1 @nats-io/jetstream@3.5.0 @nats-io/transport-node@3.5.0 @dbos-inc/dbos-sdk@5.3.0)
# Restate and Temporal take hundreds of megabytes, so they come only with the argument `all`.
readonly extent=${1:-}
if [ "$extent" = all ]; then
  packages+=(@restatedev/restate-server@1.8.1 @restatedev/restate-sdk@1.18.4 @temporalio/{client,worker,workflow}@1.29.0)
fi
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
readonly root rivals="$root/.local/rivals"
export PATH="$rivals/programs/bin:$rivals/temporal/bin:$PATH"

skipped() { printf 'SKIPPED: %s\n' "$*" >&2; }

# Prints the programs that are still missing, by the names of their packages: conda-forge's if $1 is `conda`, else Debian's.
missing() {
  command -v redis-server >/dev/null || echo redis-server
  # Debian keeps PostgreSQL's programs out of PATH.
  command -v initdb >/dev/null || ls /usr/lib/postgresql/*/bin/initdb >/dev/null 2>&1 || echo postgresql
  command -v etcd >/dev/null || if [ "$1" = conda ]; then echo etcd; else echo etcd-server; fi
}

get_programs() {
  if command -v micromamba >/dev/null; then
    # Install all three, so that no outdated system version is used.
    [ -e "$rivals/programs/conda-meta" ] ||
      micromamba create -y -q -p "$rivals/programs" -c conda-forge redis-server postgresql etcd >&2
  elif [ -n "$(missing debian)" ] && command -v apt-get >/dev/null && [ "$(id -u)" = 0 ]; then
    # RUNLEVEL: the packages would start servers.
    # shellcheck disable=SC2046
    RUNLEVEL=1 DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends $(missing debian) >/dev/null
  fi
}

mkdir -p "$rivals"
wanted="${packages[*]}"
if [[ "$(cat "$rivals/installed" 2>/dev/null)" != "$wanted"* ]]; then
  if npm install --prefix "$rivals" --ignore-scripts --no-audit --no-fund --loglevel=error "${packages[@]}" >&2; then
    echo "$wanted" >"$rivals/installed"
  else
    skipped "npm cannot install $wanted"
  fi
fi
get_programs || true
for name in $(missing conda); do skipped "there is no $name, and neither micromamba nor apt (as root) could install it"; done
if [ "$extent" = all ] && ! command -v temporal >/dev/null; then
  { command -v micromamba >/dev/null && micromamba create -y -q -p "$rivals/temporal" -c conda-forge temporalio-cli >&2; } ||
    skipped "there is no temporal, and no micromamba that could install it"
fi
exit 0
