#!/usr/bin/env bash
# Runs a command N times beside one busy process per core, to find tests that fail by chance. Called by
# ./test.sh --repeat. It is no retry: one failed round fails the run. The output and the logs of each failed round are
# kept in TestResults/repeat/ROUND.
#
#   tests/repeat.sh N COMMAND [ARGUMENT]...
set -uo pipefail
rounds=$1 kept=TestResults/repeat
shift
load=() session=

# keep_busy: ends by itself when this script does, even after SIGKILL.
keep_busy() {
  local count
  while kill -0 $$ 2>/dev/null; do
    for ((count = 0; count < 20000; count++)); do :; done
  done
}

# members_of SESSION: prints the ids of the processes in a session. The suites have process groups of their own.
members_of() {
  cat /proc/[0-9]*/stat 2>/dev/null | awk -v session="$1" '{ id = $1; sub(/.*\) /, "") } $4 == session { print id }'
}

end_processes() {
  local ids=("${load[@]}")
  [ -z "$session" ] || mapfile -t -O ${#ids[@]} ids < <(members_of "$session")
  kill "${ids[@]}" 2>/dev/null
  wait "${load[@]}"
}

rm -rf "$kept"
mkdir -p "$kept"
trap end_processes EXIT
trap 'exit 130' INT
trap 'exit 143' TERM HUP
for _ in $(seq "$(nproc)"); do
  keep_busy &
  load+=($!)
done
echo "== $rounds rounds beside the busy processes ${load[*]}"

passed=0 failed=0 failed_rounds=0
for ((round = 1; round <= rounds; round++)); do
  folder=$kept/$round code=0 started=$SECONDS
  mkdir "$folder"
  touch "$folder/started"
  setsid "$@" >"$folder/output.txt" 2>&1 &
  session=$!
  wait "$session" || code=$?
  # A round that has crashed can leave nodes behind, which would disturb the next one.
  members_of "$session" | xargs --no-run-if-empty kill 2>/dev/null
  session=

  read -r p f < <(sed -n 's/^\([0-9]*\) passed, \([0-9]*\) failed$/\1 \2/p' "$folder/output.txt" | tail -n 1)
  p=${p:-0} f=${f:-0}
  [ $code -eq 0 ] || [ "$f" -gt 0 ] || f=1
  passed=$((passed + p)) failed=$((failed + f))
  summary="round $round of $rounds: $p passed, $f failed, in $((SECONDS - started)) s"
  if [ "$f" -eq 0 ]; then
    grep '^skipped ' "$folder/output.txt"
    rm -r "$folder"
    echo "$summary"
  else
    failed_rounds=$((failed_rounds + 1))
    find TestResults -maxdepth 1 -type f -newer "$folder/started" -exec cp -t "$folder" {} +
    rm "$folder/started"
    echo "$summary; see $folder"
  fi
done

echo "== $failed_rounds of $rounds rounds failed"
# Each failure begins with the time at which the test ended.
cat "$kept"/*/*.failures 2>/dev/null | sed -n '/^ /d; s/^[0-9:]\{8\} //; p' | sort | uniq -c | sort -rn
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
