#!/usr/bin/env bash
# Builds MailCluster and runs one node with a demo tenant on loopback. Options go on to `mailcluster serve`.
# With --cluster N [--namespaces]: a private PostgreSQL and N nodes (deploy/local-cluster.sh).
# With --webmail: the demo with Debian's Roundcube beside it (deploy/local-webmail.sh).
set -euo pipefail

here="$(cd -- "$(dirname -- "$(readlink -f -- "${BASH_SOURCE[0]}")")" && pwd)"
# shellcheck source=build-settings.sh
source "$here/build-settings.sh"

say() { printf '%s\n' "$*" >&2; }

if ! command -v dotnet >/dev/null || ! dotnet --list-sdks | grep -q '^11\.'; then
  say "The .NET 11 SDK is missing. Install it: https://dotnet.microsoft.com/download/dotnet/11.0"
  say "(or: curl -sSL https://dot.net/v1/dotnet-install.sh | bash -s -- --channel 11.0)"
  exit 1
fi

if [ "${1:-}" = --webmail ]; then
  "$here/deploy/local-webmail.sh" --check
fi

build_program "$here"

# The program looks for the runtime where the SDK may not be.
if [ -z "${DOTNET_ROOT:-}" ]; then
  DOTNET_ROOT="$(dirname -- "$(readlink -f -- "$(command -v dotnet)")")"
  export DOTNET_ROOT
fi

if [ "${1:-}" = --cluster ]; then
  exec "$here/deploy/local-cluster.sh" "$here/src/Frontend/bin/Release/net11.0/mailcluster" "$here/data/cluster" "${2:-3}" "${@:3}"
fi

if [ "${1:-}" = --webmail ]; then
  exec "$here/deploy/local-webmail.sh" "$here/src/Frontend/bin/Release/net11.0/mailcluster" "$here/data" "${@:2}"
fi

# exec: Ctrl-C and SIGTERM reach the node itself, which drains.
exec "$here/src/Frontend/bin/Release/net11.0/mailcluster" serve --data "$here/data" --demo "$@"
