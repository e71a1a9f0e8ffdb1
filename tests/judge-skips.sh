#!/usr/bin/env bash
# Decides which skipped tests of a suite count as failed. It reads one "NAME<tab>REASON" per line, and prints each
# as "skipped NAME: REASON" or "FAILED NAME was skipped: REASON".
#
# With MAILCLUSTER_CI=1, which .ci/run sets, only the tests in tests/excused-skips.txt may be skipped. Otherwise a test
# may also be skipped if ./test.sh could not have provided what it needs.
#
#   tests/judge-skips.sh SUITE <SKIPS
set -euo pipefail
suite=${1:?Usage: tests/judge-skips.sh SUITE <SKIPS}
excuses=$(dirname "${BASH_SOURCE[0]}")/excused-skips.txt

# is_listed NAME: the name of a row of a theory ends with its arguments.
is_listed() { grep -qxF -- "${1%%(*}" <(sed '/^#/d; s/ *|.*//' "$excuses"); }

# is_unavailable REASON: root can install Debian's packages, and micromamba the Kubernetes tools and Garage. The
# previous release needs the history of the repository, and the container drills need much of the kernel.
is_unavailable() {
  if [ "$(id -u)" != 0 ] || [ "$suite" = containers ] || [[ $1 == *'previous release'* ]]; then
    return 0
  fi
  ! command -v micromamba >/dev/null && [[ $suite == kubernetes || ${1,,} == *garage* ]]
}

while IFS=$'\t' read -r name reason; do
  if is_listed "$name" || { [ "${MAILCLUSTER_CI:-}" != 1 ] && is_unavailable "$reason"; }; then
    echo "skipped $name: $reason"
  else
    echo "FAILED $name was skipped: $reason"
  fi
done
