#!/usr/bin/env bash
# Builds the real `nats` command into .local/bin. Fails without Go, in which case the tests that need it print SKIPPED.
set -euo pipefail

bin=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)/.local/bin
[ ! -x "$bin/nats" ] || exit 0
# Use a private folder, because two builds may run at once.
export GOBIN=$bin/building.$$ PATH=$PATH:/usr/local/go/bin
trap 'rm -rf "$GOBIN"' EXIT
# The build takes minutes. Disabling optimisation and cgo, and reducing the compiler's garbage collection, shortens it.
CGO_ENABLED=0 GOGC=800 go install -gcflags='all=-N -l -dwarf=false -c=1' -ldflags='-s -w' github.com/nats-io/natscli/nats@v0.5.1
mv -f "$GOBIN/nats" "$bin/nats"
