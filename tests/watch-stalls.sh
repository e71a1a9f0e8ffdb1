#!/usr/bin/env bash
# Prints a line whenever the machine or its disk stalls for three seconds or more, until the given process ends.
# Tests with time limits fail during such a stall, so ./test.sh shows these lines beside its failures.
#
#   tests/watch-stalls.sh PID PROBE_FILE
set -uo pipefail

# timed WHAT COMMAND...
timed() {
  local started=$EPOCHSECONDS
  "${@:2}"
  if [ $((EPOCHSECONDS - started)) -ge 4 ]; then
    echo "$(date -u +%T) $1 took $((EPOCHSECONDS - started)) s"
  fi
}

while kill -0 "$1" 2>/dev/null; do
  timed "a pause of 1 s" sleep 1
  timed "a write with fsync" dd if=/dev/zero of="$2" bs=4096 count=1 conv=fsync,notrunc status=none
done
