#!/usr/bin/env bash
# Builds the real `nats` command into .local/bin. Fails where there is no Go; the tests that need it then say that they are skipped.
set -euo pipefail

bin=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)/.local/bin
[ ! -x "$bin/nats" ] || exit 0
# A folder of its own, as two may build at once.
export GOBIN=$bin/building.$$ PATH=$PATH:/usr/local/go/bin
trap 'rm -rf "$GOBIN"' EXIT
# It takes minutes; less without optimising, without C, and with a compiler that seldom collects its garbage.
CGO_ENABLED=0 GOGC=800 go install -gcflags='all=-N -l -dwarf=false -c=1' -ldflags='-s -w' github.com/nats-io/natscli/nats@v0.5.1
mv -f "$GOBIN/nats" "$bin/nats"
