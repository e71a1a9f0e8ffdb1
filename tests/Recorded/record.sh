#!/usr/bin/env bash
# Records what a release does with the scripts in this directory. See README.md.
#
#   tests/Recorded/record.sh VERSION [PROGRAM [CHART]]
#
# By default, the program and the chart come from the commit that tests/Integration/build-old.sh has for the version.
set -euo pipefail
version=${1:?Give the version of a release, such as 0.9.0.}
program=${2:+$(realpath "$2")}
chart=${3:+$(realpath "$3")}
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

refuse() { echo "$1" >&2; exit 2; }

if [ -z "$program" ]; then
  tests/Integration/build-old.sh "$version"
  program=$PWD/artifacts/$version/mailcluster
fi

if [ -z "$chart" ]; then
  commit=$(grep -wF "$version" tests/Integration/build-old.sh | grep -m 1 -oE '[0-9a-f]{40}') ||
    refuse "tests/Integration/build-old.sh has no commit for $version. Add it, or name the program and the chart."
  source=$(mktemp -d)
  trap 'rm -rf "$source"' EXIT
  git archive "$commit" deploy/helm/mailcluster | tar -x -C "$source"
  chart=$source/deploy/helm/mailcluster
fi

[[ $("$program" version) == *"$version"* ]] || refuse "$program is not version $version."
grep '^appVersion:' "$chart/Chart.yaml" | grep -qwF "$version" || refuse "$chart is not the chart of $version."

export MAILCLUSTER_RECORD_RELEASE=$version MAILCLUSTER_RECORD_PROGRAM=$program MAILCLUSTER_RECORD_CHART=$chart
./test.sh --group upgrades --group kubernetes --filter their_recorded
