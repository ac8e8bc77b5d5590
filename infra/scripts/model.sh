#!/usr/bin/env bash
# Checks docs/internals/model/ledger.pml with Spin: explores every order of events in small fleets, and checks that breaking
# each rule is detected. Prints SKIPPED without spin or a C compiler. Writes only to a temporary folder.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

for tool in spin cc; do
  if ! command -v "$tool" >/dev/null; then
    echo "SKIPPED: there is no $tool on this machine (Debian: apt-get install spin gcc)"
    exit 0
  fi
done

model=$PWD/docs/internals/model/ledger.pml
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
failed=0

# check <holds|breaks> <definition…>
check() {
  local expected=$1 errors states
  shift
  (cd "$folder" && rm -f pan* && spin "$@" -a "$model" >/dev/null && cc -w -O2 -DCOLLAPSE -DSAFETY -o pan pan.c)
  (cd "$folder" && ./pan -m100000 -w26) >"$folder/output"
  errors=$(sed -n 's/.*errors: \([0-9]*\).*/\1/p' "$folder/output")
  states=$(sed -n 's/^ *\([0-9]*\) states, stored$/\1/p' "$folder/output")
  printf '%-7s %-62s %10s states, %s errors\n' "$expected" "$*" "$states" "$errors"
  if grep -q 'max search depth too small' "$folder/output"; then failed=1; echo "  the search was incomplete"; fi
  case $expected in
    holds) [ "$errors" = 0 ] || failed=1 ;;
    breaks) [ "$errors" != 0 ] || failed=1 ;;
  esac
}

check holds -DNODES=2 -DSLOTS=3 -DAPPENDS=2 -DCRASHES=0
check holds -DNODES=2 -DSLOTS=2 -DAPPENDS=2 -DCRASHES=1
check holds -DNODES=2 -DSLOTS=3 -DAPPENDS=2 -DCRASHES=1
check holds -DNODES=3 -DSLOTS=2 -DAPPENDS=1 -DCRASHES=0
# Shows that three slots are enough to reach a second term that has an entry.
check breaks -DREACH -DNODES=2 -DSLOTS=3 -DAPPENDS=2 -DCRASHES=0
for rule in NO_CAS NEXT_SLOT TRUST_REFUSAL LEAD_BY_READING REACH; do
  check breaks "-D$rule" -DNODES=2 -DSLOTS=4 -DAPPENDS=3 -DCRASHES=1
done

if [ "$failed" -ne 0 ]; then echo 'FAILED: unexpected results'; fi
exit "$failed"
