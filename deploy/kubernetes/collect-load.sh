#!/usr/bin/env bash
# Waits for the generators of k8s/load, copies their files to DIRECTORY, and merges them. The merge runs in one of their
# pods, which has the token and can reach the nodes. The script has the exit code of the merge, and can be repeated.
#
#   collect-load.sh NAMESPACE DIRECTORY [OPTION]...      The options are passed to "mailcluster load-merge".
set -euo pipefail
if [ $# -lt 2 ]; then
  echo "Usage: $0 NAMESPACE DIRECTORY [OPTION]..." >&2
  exit 64
fi
kubectl=(kubectl --namespace "$1")
directory=$2
job=mailcluster-load
shift 2
if [ -e "$directory" ] && [ -n "$(ls -A "$directory")" ]; then
  echo "$directory is not empty. Name a new directory, so that the results of two runs are not mixed." >&2
  exit 64
fi

# fail TEXT: exits with EX_UNAVAILABLE, so that a failure to collect is not taken for a verdict.
fail() {
  echo "$1 See: ${kubectl[*]} describe job,pod $job" >&2
  exit 69
}

# Prints a line for each pod: its name, its phase, and the generator's exit code if it has one.
list_pods() {
  local code='{.status.containerStatuses[?(@.name=="generator")].state.terminated.exitCode}'
  "${kubectl[@]}" get pods --selector "batch.kubernetes.io/job-name=$job" --sort-by .metadata.name \
    --output "jsonpath={range .items[*]}{.metadata.name} {.status.phase} $code{'\n'}{end}"
}

# in_pod POD SCRIPT [ARGUMENT]...
in_pod() { "${kubectl[@]}" exec --stdin "$1" --container results -- sh -ec "cd /results; $2" sh "${@:3}"; }

parts=$("${kubectl[@]}" get job "$job" --output 'jsonpath={.spec.completions}') || fail "The Job cannot be read."
echo "Waiting for $parts generators." >&2
deadline=$((SECONDS + 600))
while true; do
  pods=$(list_pods) || fail "The pods cannot be listed."
  started=$(grep -c ' Running ' <<<"$pods" || true)
  ended=$(grep -c ' Running [0-9]' <<<"$pods" || true)
  [ "$ended" -lt "$parts" ] || break
  stopped=$("${kubectl[@]}" get job "$job" --output 'jsonpath={.status.failed}{.status.succeeded}') ||
    fail "The Job cannot be read."
  [ -z "$stopped" ] || fail "A pod has stopped, and its results are gone."
  [ "$started" -ge "$parts" ] || [ "$SECONDS" -lt "$deadline" ] || fail "Only $started pods have started."
  sleep 2
done

# The test users' passwords can be derived from the ledgers.
umask 077
mkdir -p "$directory"
while read -r pod _ code; do
  log=$directory/part-${pod#"$job"-}.log
  "${kubectl[@]}" logs "$pod" --container generator >"$log" || fail "The log of $pod cannot be read."
  in_pod "$pod" 'find . -maxdepth 1 -name "part-*" | tar -c -T -' </dev/null | tar -x -C "$directory" ||
    fail "The files of $pod cannot be copied."
  echo "$pod exited with $code. Its output is in $log." >&2
done <<<"$pods"
compgen -G "$directory/part-*.json" >/dev/null || fail "No generator has written a result."

first=${pods%% *}
(cd "$directory" && tar -c part-*.json part-*.ledger) | in_pod "$first" 'rm -rf all; mkdir all; tar -x -C all' ||
  fail "The files cannot be copied to $first."
code=0
# shellcheck disable=SC2016 # The shell in the pod expands the script.
in_pod "$first" 'cd all; mailcluster load-merge part-*.json $(printf -- "--ledger=%s " part-*.ledger) \
  --token-file /run/load/token --result merged.json --report report.html --junit junit.xml "$@"' "$@" \
  </dev/null || code=$?
in_pod "$first" 'cd all; find . -type f ! -name "part-*" | tar -c -T -' </dev/null | tar -x -C "$directory" ||
  fail "The report cannot be copied from $first."
exit "$code"
