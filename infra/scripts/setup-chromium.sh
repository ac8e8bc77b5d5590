#!/usr/bin/env bash
# Finds a Chromium, or installs one with apt if this user is allowed to. Succeeds even without one, in which case
# the browser tests print SKIPPED.
set -euo pipefail

for name in chromium-headless-shell chromium chromium-browser google-chrome; do
  if command -v "$name" >/dev/null; then exit 0; fi
done
if ! command -v apt-get >/dev/null || [ "$(id -u)" != 0 ]; then
  echo 'chromium: not found; installing it needs root on Debian or Ubuntu' >&2
  exit 0
fi
export DEBIAN_FRONTEND=noninteractive
get() { timeout 240 apt-get install -y -qq --no-install-recommends "$1" >/dev/null 2>&1; }
install() { get chromium-headless-shell || get chromium; }
install || { timeout 120 apt-get update -qq >/dev/null 2>&1 && install; } || echo 'chromium: apt could not install it' >&2
