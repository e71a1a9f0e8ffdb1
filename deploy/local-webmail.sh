#!/usr/bin/env bash
# Runs the demo node with Debian's Roundcube beside it, both on loopback (./run.sh --webmail).
#   local-webmail.sh --check                    names the packages that are missing
#   local-webmail.sh PROGRAM DATA [OPTION...]   the options go on to `mailcluster serve`
set -euo pipefail

here="$(cd -- "$(dirname -- "$(readlink -f -- "${BASH_SOURCE[0]}")")" && pwd)"

say() { printf '%s\n' "$*" >&2; }

missing=()
command -v php >/dev/null || missing+=(php-cli)
for package in roundcube-core roundcube-plugins roundcube-sqlite3 php-net-sieve; do
  state=$(dpkg-query --show --showformat '${db:Status-Status}' "$package" 2>/dev/null || true)
  [ "$state" = installed ] || missing+=("$package")
done
if [ ${#missing[@]} -gt 0 ]; then
  say "Webmail needs packages of Debian or Ubuntu that are missing. Install them, and start again:"
  say "  sudo apt-get install --no-install-recommends ${missing[*]}"
  exit 1
fi
[ "$1" != --check ] || exit 0

program=$1
mkdir -p -- "$2"
data=$(readlink -f -- "$2")
shift 2
own=$data/webmail
install -d -m 0700 -- "$own"

# Roundcube reads the node's ports from the ready file, so it follows --port-offset and --config.
ready=''
previous=''
for option in "$@"; do
  [ "$previous" != --ready-file ] || ready=$(readlink -m -- "$option")
  previous=$option
done
if [ -z "$ready" ]; then
  ready=$own/ready.json
  set -- "$@" --ready-file "$ready"
fi

ln -sf /etc/roundcube/defaults.inc.php /etc/roundcube/mimetypes.php "$own"
ln -sf "$here/local-webmail.php" "$own/config.inc.php"
[ -s "$own/key" ] || head -c 18 /dev/urandom | base64 >"$own/key"

# PHP ends with this process, which becomes the node. Port 0 is any free port.
address=''
for port in 2081 0; do
  : >"$own/server.log"
  ROUNDCUBE_CONFIG_DIR=$own DEMO_READY_FILE=$ready setpriv --pdeathsig TERM \
    php -q -S "127.0.0.1:$port" -t /var/lib/roundcube/public_html >>"$own/server.log" 2>&1 &
  while kill -0 $! 2>/dev/null && [ -z "$address" ]; do
    sleep 0.1
    address=$(sed -n 's|.*(http://127\.0\.0\.1:\([0-9]*\)) started.*|http://localhost:\1/|p' "$own/server.log")
  done
  [ -z "$address" ] || break
done
if [ -z "$address" ]; then
  say "PHP did not start: $(cat "$own/server.log")"
  exit 1
fi

# The name differs from the console's 127.0.0.1, because a browser sends a name's cookies to all of its ports.
export MailCluster__Console__WebmailUrl=$address
export MailCluster__Console__WebmailLogin=true
export MailCluster__Accounts__TrustedNetworks__0=127.0.0.1
export MailCluster__Sieve__Bindings__0__Name=sieve
export MailCluster__Sieve__Bindings__0__Endpoint=${MailCluster__Sieve__Bindings__0__Endpoint:-127.0.0.1:2190}
exec "$program" serve --data "$data" --demo "$@"
