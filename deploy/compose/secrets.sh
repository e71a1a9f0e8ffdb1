#!/usr/bin/env bash
# Creates the passwords and the master key of docker-compose.yml unless they exist. Run it before `docker compose up`.
#   secrets.sh [DIRECTORY [ENV_FILE]]     the defaults are deploy/compose/secrets and the .env beside docker-compose.yml
set -euo pipefail
directory=${1:-$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/secrets}
umask 077
mkdir -p "$directory"
# The containers read the files under users of their own, so the files are open and the directory is shut.
chmod 700 "$directory"

password() { LC_ALL=C tr -dc 'A-Za-z0-9' </dev/urandom | head -c 40 || true; }
keep() { # NAME TEXT: written whole or not at all, never over an old one
  [ -e "$directory/$1" ] || { printf '%s' "$2" >"$directory/$1.new"; chmod 444 "$directory/$1.new"; mv "$directory/$1.new" "$directory/$1"; }
}

keep postgres_password "$(password)"
keep grafana_password "$(password)"
# host:port:database:user:password, as PostgreSQL's clients read it
keep pgpass "postgres:5432:mailcluster:mailcluster:$(cat "$directory/postgres_password")
"
keep master_key "$(od -An -vtx1 -N32 /dev/urandom | tr -d ' \n')"
echo "Passwords are in $directory"

# Compose uses the key only if .env names it, so that an installation without a key still starts.
if [ $# -eq 0 ]; then env_file=$directory/../../../.env key=./deploy/compose/secrets/master_key
else env_file=${2:-} key=$(readlink -f "$directory/master_key"); fi
if [ -n "$env_file" ] && ! grep -qs '^MAILCLUSTER_MASTER_KEY=' "$env_file"; then
  printf '\nMAILCLUSTER_MASTER_KEY=%s\n' "$key" >>"$env_file"
fi
echo "Keep a copy of $directory/master_key on another machine. A backup cannot be decrypted without it."
echo "Once the nodes run, use 'mailcluster passwords seal'. Losing the key then also loses the passwords."
