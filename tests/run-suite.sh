#!/usr/bin/env bash
# Runs one test suite that is already built. Called by ./test.sh, which lists the suites.
# Writes "PASSED FAILED SKIPPED" to TestResults/SUITE.counts, the seconds of each class to TestResults/SUITE.seconds,
# the name and message of each failed test to TestResults/SUITE.failures, and the name and reason of each skipped test
# to TestResults/SUITE.skips. The output of the runner goes to TestResults/SUITE.log, and only its progress, its failures
# and its first skips are shown.
# SUITE can also be "alone" or "parallel" for that part of the integration groups in
# JOINED_GROUPS, which are separated by "+".
#
#   [MAILCLUSTER_TIER=quick|full|drill] [FILTER=TEXT] [FUZZ_SECONDS=N] [TIME_LIMIT=SECONDS] tests/run-suite.sh SUITE
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit

suite=$1 filter=${FILTER:-} fuzz_seconds=${FUZZ_SECONDS:-1}
results=$PWD/TestResults/$suite
time_limit=${TIME_LIMIT:-4200} # for a process that hangs as a whole; tests/Harness limits each test
groups=$suite
export MAILCLUSTER_SUITE=$suite MAILCLUSTER_TIER=${MAILCLUSTER_TIER:-full}
if [[ $suite == alone || $suite == parallel ]]; then
  groups=$JOINED_GROUPS
  export MAILCLUSTER_PART=$suite
fi
passed=0 failed=0 skipped=0
export PATH=$PATH:/usr/sbin:/sbin # Debian gives them only to root, and they have tools such as smtp-source
: >"$results.seconds"
: >"$results.failures"
: >"$results.skips"

# Test processes spend much of their short lives in the JIT compiler. These settings save a fifth of their CPU time.
# The numbers are hexadecimal.
export DOTNET_TieredPGO=0 DOTNET_EnableWriteXorExecute=0
export DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0 # as in the program: idle threads leave the CPU to other suites
export DOTNET_GCgen0size=2000000 # the default follows the CPU's cache, and a small one causes many collections
case $suite in
  load | *packages*) # these test the speed and the settings that are shipped
    unset DOTNET_EnableWriteXorExecute DOTNET_GCgen0size ;;
  Actors.Tests | object-store)
    export DOTNET_TC_CallCountingDelayMs=0 DOTNET_TC_CallCountThreshold=100 ;; # optimize long loops early
  Frontend.Tests) export DOTNET_TC_CallCountThreshold=400 ;; # most of its code runs only a few hundred times
  Simulation) # too short to gain from profiles
    export DOTNET_TC_CallCountingDelayMs=0 DOTNET_TC_CallCountThreshold=100 DOTNET_gcServer=0 DOTNET_GCgen0size=8000000 ;;
  seeds) # it runs at low priority, where the threads of the server collector spin for each other
    export DOTNET_TieredPGO=1 DOTNET_gcServer=0 DOTNET_GCgen0size=8000000 ;;
  [A-Z]* | fuzz) ;;
  *) export DOTNET_TC_CallCountingDelayMs=64 DOTNET_TC_CallCountThreshold=2000 ;; # nodes live for seconds
esac

# Frontend.Tests starts hundreds of nodes, which write 2 GB. They do not test durability, and a virtual disk can stall
# for longer than their time limits, so their files are kept in memory.
free_kib=$(df -k --output=avail /dev/shm 2>/dev/null | tr -dc 0-9)
if [ "$suite" = Frontend.Tests ] && [ "${free_kib:-0}" -gt 4194304 ]; then
  memory=$(mktemp -d /dev/shm/mailcluster-tests.XXXXXX) || exit
  trap 'rm -rf "$memory"' EXIT
  chmod 1777 "$memory" # PostgreSQL runs as a user of its own
  export TMPDIR=$memory
fi

# sum FILE ELEMENT ATTRIBUTE: adds up an attribute of all such elements in an XML result file.
sum() {
  grep -o "<$2 [^>]*" "$1" 2>/dev/null | grep -o " $3=\"[0-9]*\"" | tr -dc '0-9\n' |
    awk '{ n += $1 } END { print n + 0 }'
}

seconds_by_class() {
  grep -o '<test [^>]*' "$1" | awk '
    function attribute(name) { match($0, " " name "=\"[^\"]*"); return substr($0, RSTART + length(name) + 3, RLENGTH - length(name) - 3) }
    { seconds[attribute("type")] += attribute("time") }
    END { for (class in seconds) printf "%7.1f %s\n", seconds[class], class }' | sort -rn
}

# failures FILE: prints the time and name of each failed test in a result file, its message, where it failed, and
# the last warnings of its nodes.
failures() {
  tr '\n' ' ' <"$1" | sed 's/<test /\n&/g' | grep '^<test [^>]*result="Fail"' | while IFS= read -r test; do
    sed 's/^[^>]* name="\([^"]*\)".* finish-rtf="[^T]*T\([0-9:]*\).*/\2 \1/; s/ MailCluster\./ /' <<<"$test" | cut -c 1-200
    sed 's/.*<message>\(<!\[CDATA\[\)\{0,1\}/    /; s/\(]]>\)\{0,1\}<\/message>.*//' <<<"$test" | cut -c 1-400
    grep -o '[A-Za-z0-9]*\.cs:line [0-9]*' <<<"${test#*<stack-trace>}" | head -n 4 | paste -sd ' ' | sed 's/^/    /'
    grep -oP '"level":"(warn|error)",\K[^{}]{0,300}' <<<"$test" | tail -n 3 | sed 's/^/    /'
  done
}

# skips FILE: prints the name and the reason of each skipped test in a result file, separated by a tab.
skips() {
  tr '\n\t' '  ' <"$1" | sed 's/<test /\n&/g' | grep '^<test [^>]*result="Skip"' |
    sed 's/^[^>]* name="\([^"]*\)"[^>]*>/\1\t/; s/\t.*<reason>\(<!\[CDATA\[\)\{0,1\}/\t/; s/\(]]>\)\{0,1\}<\/reason>.*//'
}

# run_xunit PROJECT [ARGUMENT]...
run_xunit() {
  local program=tests/$1/bin/Release/net11.0/MailCluster.$1 xml=$results.xml code=0
  shift
  [ -z "$filter" ] || set -- "$@" -method "*$filter*"
  rm -f "$xml"
  timeout -k 10 "$time_limit" "$program" -noLogo -noColor "$@" -result-xml "$xml" || code=$?
  if [ ! -s "$xml" ]; then
    [ $code -ne 124 ] || echo "$suite was stopped after $time_limit seconds."
    echo "$suite wrote no results (exit code $code)."
    failed=1
    return
  fi
  passed=$(sum "$xml" assembly passed) skipped=$(sum "$xml" assembly skipped)
  failed=$(($(sum "$xml" assembly failed) + $(sum "$xml" assembly errors)))
  if [ "$failed" -eq 0 ]; then
    if [ $((passed + skipped)) -eq 0 ]; then
      [ -n "$filter${MAILCLUSTER_PART:-}" ] || failed=1 # otherwise, an empty suite is a mistake
    elif [ $code -ne 0 ]; then
      failed=1
    fi
  fi
  seconds_by_class "$xml" >>"$results.seconds"
  failures "$xml" >>"$results.failures"
  skips "$xml" >>"$results.skips"
  [ "$(wc -l <"$results.skips")" -eq "$skipped" ] || { echo "Cannot list the skipped tests."; failed=$((failed + 1)); }
}

# Akka's TestKit needs xunit 2, whose test projects are not programs. A test that hangs ends this suite.
run_xunit2() {
  local trx=$results.trx code=0 arguments=()
  rm -f "$trx"
  [ -z "$filter" ] || arguments=(--filter "FullyQualifiedName~$filter")
  timeout -k 10 "$time_limit" dotnet test "tests/$suite" -c Release --no-build --logger "trx;LogFileName=$trx" \
    --blame-hang-timeout "${MAILCLUSTER_TEST_LIMIT:-300}s" --blame-hang-dump-type none --results-directory "$results" \
    "${arguments[@]}" 2>&1 | tee "$results.txt" || code=$?
  grep -A 3 'running when the crash occurred' "$results.txt" >>"$results.failures"
  passed=$(sum "$trx" Counters passed) failed=$(sum "$trx" Counters failed)
  [ $code -eq 0 ] || [ "$failed" -gt 0 ] || failed=1
  sed -n 's/.*<UnitTestResult .*testName="\([^"]*\)".*outcome="Failed".*/\1/p' "$trx" >>"$results.failures"
  sed -n 's/.*<UnitTestResult .*testName="\([^"]*\)".*outcome="NotExecuted".*/\1\tsee its attribute/p' "$trx" \
    >>"$results.skips"
}

# Each fuzz target counts as one test.
run_fuzz() {
  local program=tests/Shared.Fuzz/bin/Release/net11.0/MailCluster.Shared.Fuzz log=$results.txt code=0
  local seed=${MAILCLUSTER_SEED:-$((1 + ${MAILCLUSTER_SEED_OFFSET:-0}))}
  timeout -k 10 $(($1 * 40 + 120)) "$program" --seconds "$1" --seed "$seed" 2>&1 | tee "$log" || code=$?
  passed=$(grep -c ', no finding$' "$log") failed=$(grep -c ': finding at ' "$log")
  if [ "$failed" -eq 0 ] && { [ $code -ne 0 ] || [ "$passed" -eq 0 ]; }; then
    echo "Shared.Fuzz exited with code $code."
    failed=1
  fi
}

run_lint() {
  if ! type flake8 mypy shellcheck mkdocs >/dev/null; then
    printf 'Lint\tflake8, mypy, shellcheck or mkdocs is not installed\n' >>"$results.skips"
  elif tests/lint.sh; then
    passed=1
  else
    failed=1
  fi
}

run_containers() {
  local log=$results.txt code=0
  { tests/Integration/build-old.sh && tests/Containers/run.sh "$filter"; } 2>&1 | tee "$log" || code=$?
  passed=$(grep -c '^PASSED ' "$log") failed=$(grep -c '^FAILED ' "$log")
  [ $code -eq 0 ] || failed=$((failed + 1))
  grep '^FAILED ' "$log" >>"$results.failures"
  awk '/cannot run here/ { reason = $0 } /^SKIPPED / { print $2 "\t" reason }' "$log" >>"$results.skips"
}

run_groups() {
  local group arguments=()
  for group in ${groups//+/ }; do arguments+=(-trait "Group=$group"); done
  [[ $groups == *crashes* ]] || arguments+=(-trait- Group=crashes) # quick classes may have slow crash tests
  # The longest tests of the slow groups take over three minutes on two fast cores.
  [ "$groups" = quick ] || export MAILCLUSTER_TEST_LIMIT=${MAILCLUSTER_TEST_LIMIT:-900}
  run_xunit Integration "${arguments[@]}"
}

if [ "$MAILCLUSTER_TIER" = drill ]; then fuzz_seconds=${FUZZ_SECONDS:-3}; fi
: >"$results.log"
tail -n +1 -f --pid=$$ "$results.log" | grep --line-buffered "^   $suite: [0-9]* %" &

case $suite in
  Lint) [ -n "$filter" ] || run_lint ;;
  Shared.Fuzz | fuzz) [ -n "$filter" ] || run_fuzz "$fuzz_seconds" ;;
  ActorKit.Tests) run_xunit2 ;;
  seeds) run_xunit Simulation ;;
  Actors.Tests) run_xunit Actors.Tests -trait- Group=objects ;;
  object-store) run_xunit Actors.Tests -trait Group=objects ;;
  Deployment) run_xunit Deployment -trait- Group=kubernetes ;;
  kubernetes) run_xunit Deployment -trait Group=kubernetes ;;
  containers) run_containers ;;
  [A-Z]*) run_xunit "$suite" ;;
  *) run_groups ;;
esac >>"$results.log" 2>&1

verdicts=$(tests/judge-skips.sh "$suite" <"$results.skips") || failed=$((failed + 1))
grep '^FAILED ' <<<"$verdicts" | tee -a "$results.log" >>"$results.failures"
grep '^skipped ' <<<"$verdicts" | cut -c 1-300 | head -n 10
failed=$((failed + $(grep -c '^FAILED ' <<<"$verdicts")))
skipped=$(grep -c '^skipped ' <<<"$verdicts")
echo "$passed $failed $skipped" >"$results.counts"
if [ "$failed" -gt 0 ]; then
  grep -vE "^   $suite: [0-9]+ %|^  (Discovering|Discovered|Starting|Finished):" "$results.log"
fi
cpu_seconds=$(($(sed 's/.*) //' /proc/$$/stat | awk '{ print $14 + $15 }') / $(getconf CLK_TCK))) # of its children
echo "$suite: $passed passed, $failed failed, in $SECONDS s and $cpu_seconds CPU s"
