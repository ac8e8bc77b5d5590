#!/bin/sh
# Prints the users of a fleet with the permissions of their roles, as nats-server reads them:
#
#   infra/nats/permissions/users.sh default electable-agent:ada agent:cas client:shop > users.conf
#   infra/nats/permissions/users.sh --nkeys keys default electable-agent:ada agent:cas client:shop > users.conf
#
# A role is a file beside this one, a name is an agent's id or that of a person or a program. The password of `ada` comes
# from the server's environment, as NATS_PASSWORD_ADA (for `web-1`: NATS_PASSWORD_WEB_1). With --nkeys ada logs in with the
# nkey whose public part is in keys/ada.pub, which nkeys.mjs makes.
#
# The role `source` also names a stream. `agent:cas source:cas:DEVICES` is one user with both roles; repeat it for further streams.
#
# A person or program may have a name like alice@example.com, in Unicode form NFC. In subjects it is percent-encoded
# (alice%40example%2Ecom), and in the variable every other byte becomes `_` (NATS_PASSWORD_ALICE_EXAMPLE_COM).
set -eu
here=$(CDPATH='' cd -- "$(dirname -- "$0")" && pwd)
fail() { echo "$0: $1" >&2; exit 2; }
is_name() { case $1 in '' | *[!A-Za-z0-9_-]*) return 1 ;; esac; }

# The name as one token of a subject.
token_of() {
  for byte in $(printf '%s' "$1" | od -An -v -tx1 | tr a-f A-F); do
    case $byte in
      2D | 5F | 3[0-9] | [46][1-9A-F] | [57][0-9A]) printf "\\$(printf '%o' "0x$byte")" ;;
      *) printf '%%%s' "$byte" ;;
    esac
  done
}
# Only ASCII is checked here; the leader checks the rest.
is_person() {
  case $(token_of "$1" | sed -E 's/%(20|27|2B|2E|40|[89A-F].)/x/g') in '' | *%*) return 1 ;; esac
  case $1 in [.@+\ \']* | *\ ) return 1 ;; esac
}
variable_of() { printf 'NATS_PASSWORD_%s' "$(printf '%s' "$1" | LC_ALL=C tr a-z A-Z | LC_ALL=C tr -c A-Z0-9 _)"; }

keys=
[ "${1:-}" != --nkeys ] || { keys=${2:-}; [ -d "$keys" ] || fail "there is no folder $keys"; shift 2; }
[ $# -ge 2 ] || fail 'usage: users.sh [--nkeys <folder>] <fleet> <role>:<name> ...'
fleet=$1
shift
is_name "$fleet" || fail "$fleet is no name of a fleet"

# Prints how a user logs in.
login_of() {
  if [ -z "$keys" ]; then
    printf '  user: "%s"\n  password: $%s\n' "$1" "$(variable_of "$1")"
    return
  fi
  [ -f "$keys/$1.pub" ] || fail "there is no $keys/$1.pub: make it with nkeys.mjs $keys $1"
  key=$(cat "$keys/$1.pub")
  case $key in U*) ;; *) fail "$keys/$1.pub holds no public key of a user" ;; esac
  is_name "$key" || fail "$keys/$1.pub holds no public key of a user"
  printf '  # %s\n  nkey: %s\n' "$1" "$key"
}

# Moves each source's NAME:STREAM from the arguments to $streams. A name that has no other role stays, once, as source:NAME.
streams=
for user in "$@"; do
  shift
  case $user in
    source:*:*) streams="$streams ${user#source:}" ;;
    source:*) fail "$user: name the stream, as in $user:ORDERS" ;;
    *) set -- "$@" "$user"; continue ;;
  esac
  pair=${user#source:}
  is_name "${pair%%:*}" && is_name "${pair#*:}" || fail "$user: the name and the stream must be of A-Z a-z 0-9 _ -"
done
for pair in $streams; do
  name=${pair%%:*}
  for user in "$@"; do
    case $user in
      *agent:"$name" | source:"$name") continue 2 ;;
      *:"$name") fail "$user: only an agent can also have the role source" ;;
    esac
  done
  set -- "$@" "source:$name"
done

# Prints the file of a role, with the subjects of the user's streams at the start of what it may publish.
permissions_of() {
  grep -v -e '^#' -e '<stream>' "$here/$1.conf" | while IFS= read -r line; do
    printf '%s\n' "$line"
    [ "$line" = '  publish { allow: [' ] || continue
    for pair in $streams; do
      [ "${pair%%:*}" != "$2" ] || sed -n "s/<stream>/${pair#*:}/p" "$here/source.conf"
    done
  done
}

users=
for user in "$@"; do
  role=${user%%:*}
  name=${user#*:}
  is_name "$role" && [ -f "$here/$role.conf" ] || fail "$user: there is no role $role"
  case $role in
    *agent | one-node) is_name "$name" || fail "$user: $name is no name" ;;
    *) is_person "$name" || fail "$user: $name is no name" ;;
  esac
  # Two people with one password could vote for each other.
  for other in "$@"; do
    other=${other#*:}
    [ -n "$keys" ] || is_name "$name" || [ "$other" = "$name" ] || [ "$(variable_of "$other")" != "$(variable_of "$name")" ] ||
      fail "$name and $other would share the password in $(variable_of "$name"): use --nkeys"
  done
  login=$(login_of "$name") || exit 2
  permissions=$(permissions_of "$role" "$name" | sed "s/<fleet>/$fleet/g; s/<name>/$(token_of "$name")/g; s/^/  /")
  users="$users{
$login
$permissions
}
"
done
cat <<CONFIG
authorization { users [
$users] }
CONFIG
