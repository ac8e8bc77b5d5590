#!/usr/bin/env bash
# Puts nginx and oauth2-proxy (conda-forge's) and promtool (Debian's) into .local/bin, for test/http/interoperability.test.ts and
# test/e2e/sign-in.test.ts. If it cannot, those tests use the programs in PATH, or print SKIPPED.
set -uo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
readonly root tools="$root/.local/http-tools" bin="$root/.local/bin"
mkdir -p "$tools" "$bin"
cd "$tools" || exit

if [ ! -x "$bin/nginx" ] && command -v micromamba >/dev/null; then
  micromamba create -y -q -p "$tools/nginx" -c conda-forge nginx && ln -sf "$tools/nginx/sbin/nginx" "$bin/nginx"
fi
if [ ! -x "$bin/oauth2-proxy" ] && command -v micromamba >/dev/null; then
  micromamba create -y -q -p "$tools/oauth2-proxy" -c conda-forge oauth2-proxy &&
    ln -sf ../http-tools/oauth2-proxy/bin/oauth2-proxy "$bin/oauth2-proxy"
fi
if [ ! -x "$bin/promtool" ] && command -v apt-get >/dev/null; then
  # With package lists of its own, this changes nothing in the system and needs no root.
  apt=(apt-get -qq -o "Dir::State::Lists=$tools/lists" -o "Dir::Cache=$tools/cache" -o "APT::Sandbox::User=$(id -un)")
  mkdir -p lists/partial cache
  "${apt[@]}" update &&
    # Up to Debian 12, it is part of the package prometheus.
    { "${apt[@]}" download promtool 2>/dev/null || "${apt[@]}" download prometheus; } &&
    dpkg -x prom*.deb promtool && ln -sf "$tools/promtool/usr/bin/promtool" "$bin/promtool"
fi
exit 0
