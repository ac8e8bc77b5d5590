#!/usr/bin/env bash
# Finds a nats-server, or installs one without touching the system. Does nothing when there is one.
#
#   setup-nats-server.sh [folder] [suite]
#
# With a suite of Debian, it installs that suite's server whatever else there is. Tests get an older release this way.
#
# `make setup` installs into .local/bin of the repository, the default; `conclave up` passes ~/.local/bin.
#
# Looks at CONCLAVE_NATS_SERVER (if set, only there), PATH, /usr/sbin, the folder: the same places, in the same
# order, as src/nats/server/server-binary.ts. Wants a durable release (src/nats/server/server-version.ts); takes
# >= 2.10 with a warning. On Debian and Ubuntu the package comes from the mirror that this machine is configured
# with, checked with that mirror's own keys, from a newer suite; apt's lists and caches for it are in a temporary
# folder. Elsewhere it uses Homebrew.
set -euo pipefail

readonly oldest=2.10.0 wanted='2.15.4 or newer (in 2.14: 2.14.11 or newer)'
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
readonly root folder=${1:-$root/.local/bin} given_suite=${2:-}
readonly local_bin="$folder/nats-server"

say() { printf 'nats-server: %s\n' "$*" >&2; }

# Prints the version of a binary that runs, nothing for one that does not.
version_of() { "$1" --version 2>/dev/null | sed -nE 's/^nats-server: v([0-9]+\.[0-9]+\.[0-9]+).*/\1/p' || true; }

at_least() { [ -n "$1" ] && [ "$(printf '%s\n%s\n' "$2" "$1" | sort -t. -k1,1n -k2,2n -k3,3n | head -n 1)" = "$2" ]; }

is_usable() { at_least "$1" "$oldest"; }
is_durable() { at_least "$1" 2.15.1 || { at_least "$1" 2.14.8 && ! at_least "$1" 2.15.0; }; }

candidates() {
  if [ -n "${CONCLAVE_NATS_SERVER:-}" ]; then
    printf '%s\n' "$CONCLAVE_NATS_SERVER"
  else
    command -v nats-server || true
    printf '%s\n' /usr/sbin/nats-server # where Debian puts it, often not in PATH
    printf '%s\n' "$local_bin"
  fi
}

# Sets `found` and `version` to the first candidate whose version passes the given test.
find_server() {
  found='' version=''
  while read -r path; do
    version=$(version_of "$path")
    if "$1" "$version"; then found=$path && return 0; fi
  done < <(candidates)
  version=''
  return 1
}

# Prints each apt source of this machine that is a distribution's (component `main`, a suite without a suffix), as
# a deb822 stanza for the suite and components given; mirror, keys and other options stay what they are.
# Stanzas are separated by a NUL.
stanzas_for() {
  local suite=$1 components=$2
  cat /etc/apt/sources.list /etc/apt/sources.list.d/*.list 2>/dev/null | awk -v suite="$suite" -v components="$components" '
    $1 == "deb" {
      signed = ""
      if (match($0, /\[[^]]*\]/)) {
        options = substr($0, RSTART + 1, RLENGTH - 2)
        if (match(options, /signed-by=[^ ]+/)) signed = "Signed-By: " substr(options, RSTART + 10, RLENGTH - 10) "\n"
        sub(/\[[^]]*\]/, "")
      }
      if ($3 ~ /[-\/]/ || $0 !~ / main( |$)/) next
      printf "Types: deb\nURIs: %s\nSuites: %s\nComponents: %s\n%s%c", $2, suite, components, signed, 0
    }' || true
  # A blank line between files, or the last stanza of one runs into the first of the next.
  awk 'FNR == 1 && NR > 1 { print "" } { print }' /etc/apt/sources.list.d/*.sources 2>/dev/null |
    awk -v suite="$suite" -v components="$components" '
    BEGIN { RS = ""; FS = "\n" }
    /Enabled: *no/ || !/Components:[^\n]* main/ { next }
    {
      plain = 0; stanza = ""
      for (i = 1; i <= NF; i++) {
        line = $i
        if (line ~ /^Suites:/) {
          n = split(line, words, " ")
          for (w = 2; w <= n; w++) if (words[w] !~ /[-\/]/) plain = 1
          line = "Suites: " suite
        }
        if (line ~ /^Components:/) line = "Components: " components
        if (line ~ /^Types:/) line = "Types: deb"
        if (line !~ /^#/) stanza = stanza line "\n"
      }
      if (plain) printf "%s%c", stanza, 0
    }' || true
}

# Downloads and unpacks the package described by one stanza; leaves its binary in $work/unpacked.
download_with_apt() {
  local stanza=$1 work=$2
  rm -rf "$work" && mkdir -p "$work/lists/partial" "$work/cache/archives/partial" "$work/none" "$work/unpacked"
  printf '%sTargets: Packages\n' "$stanza" >"$work/conclave.sources"
  # Read after the system's configuration: private folders, and none of the system's hooks or pins.
  cat >"$work/apt.conf" <<CONF
Dir::Etc::SourceList "$work/conclave.sources";
Dir::Etc::SourceParts "$work/none";
Dir::Etc::Preferences "/dev/null";
Dir::Etc::PreferencesParts "$work/none";
Dir::State::Lists "$work/lists";
Dir::Cache "$work/cache";
APT::Sandbox::User "";
Acquire::Languages "none";
Acquire::Retries "2";
Acquire::http::Timeout "30";
Acquire::https::Timeout "30";
#clear APT::Update;
#clear DPkg::Post-Invoke;
CONF
  (cd "$work" && apt-get -qq -c apt.conf update && apt-get -qq -c apt.conf download nats-server) >&2 &&
    dpkg-deb -x "$work"/nats-server_*.deb "$work/unpacked"
}

get_with_apt() {
  local suites components stanza suite
  case " $(. /etc/os-release && echo "${ID:-} ${ID_LIKE:-}") " in
    *' ubuntu '*) suites='devel' components='main universe' ;;
    *' debian '*) suites='forky sid' components='main' ;;
    *) return 1 ;;
  esac
  # Beside the target, so that the binary can run there and is moved in one step.
  mkdir -p "$folder" && work=$(mktemp -d "$folder/.nats-server-setup.XXXXXX") || return 1
  trap 'rm -rf "$work"' EXIT
  for suite in ${given_suite:-$suites}; do
    while IFS= read -r -d '' stanza; do
      say "trying the package of suite $suite from this machine's mirror"
      if download_with_apt "$stanza" "$work" && install_binary "$work/unpacked/usr/sbin/nats-server"; then return 0; fi
    done < <(stanzas_for "$suite" "$components")
  done
  return 1
}

# Moves a binary that runs here and is new enough into the folder. A file that is already there is kept as a backup.
install_binary() {
  local is_enough=is_durable
  [ -z "$given_suite" ] || is_enough=is_usable
  "$is_enough" "$(version_of "$1")" || return 1
  mv -f --backup=numbered "$1" "$local_bin"
}

get_server() {
  [ -z "${CONCLAVE_NATS_SERVER:-}" ] || return 1
  if command -v apt-get >/dev/null && command -v dpkg-deb >/dev/null; then
    get_with_apt
  elif command -v brew >/dev/null; then
    brew install nats-server >&2 || brew upgrade nats-server >&2
  else
    return 1
  fi
}

if [ -n "$given_suite" ]; then
  get_with_apt
elif find_server is_durable || { get_server && find_server is_durable; }; then
  say "$found, version $version"
elif find_server is_usable; then
  say "WARNING: $found is version $version. It may acknowledge what it can still lose."
  say "WARNING: Install $wanted before you rely on it."
else
  [ -z "${CONCLAVE_NATS_SERVER:-}" ] || say "CONCLAVE_NATS_SERVER is set to $CONCLAVE_NATS_SERVER, which is not a nats-server >= $oldest."
  cat >&2 <<HELP
nats-server: none found, and none could be installed here. Do one of these, then run this again:
  - download nats-server $wanted from the releases page of the project nats-io/nats-server, and put the
    binary in PATH or at $local_bin;
  - copy it out of the container image nats:latest (docker create, then docker cp .../nats-server);
  - set CONCLAVE_NATS_SERVER to the path of one that you have.
HELP
  exit 1
fi
