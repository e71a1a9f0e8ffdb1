#!/usr/bin/env bash
# Checks the direct and indirect NuGet dependencies of all projects against the advisories of your package sources.
# It fails on a known vulnerability, on a lock file that is out of date, and if no source supplies advisories.
#
#   ./audit.sh [OPTION OF "dotnet restore"]...
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
# shellcheck source=build-settings.sh
source ./build-settings.sh

case "${1:-}" in -h | --help) sed -n '2,/^set /s/^# \{0,1\}//p' "$0"; exit 0 ;; esac

# NuGet reuses cached advisories even with --no-http-cache.
NUGET_HTTP_CACHE_PATH=$(mktemp -d)
export NUGET_HTTP_CACHE_PATH
trap 'rm -rf "$NUGET_HTTP_CACHE_PATH"' EXIT
dotnet restore MailCluster.sln --force --locked-mode -v q -tl:off -nodereuse:false \
  -p:RequireAudit=true -p:NuGetAudit=true -p:NuGetAuditMode=all -p:NuGetAuditLevel=low "$@"
echo "No dependency has a known vulnerability."
