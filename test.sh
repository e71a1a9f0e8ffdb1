#!/usr/bin/env bash
# Installs what the tests need, builds, runs the tests and ends with "N passed, N failed".
#
#   ./test.sh [--full | --group GROUP... | --only PROJECT...] [--filter TEXT] [--new-seeds [N]] [--no-build]
#   ./test.sh --seeds N [--from S] | --seed S [--trace]
#
# Without options it runs the quick tier: unit tests, single-node integration tests, one kill -9 test and one
# three-node test. Seeded histories then play a fifth of their seeds, and store suites run on SQLite only.
#
#   --full              run the quick tier, the analyzers and all slow groups
#   --group GROUP       run only this slow group, or "quick" for the integration tests of the quick tier
#   --list-groups       print the names of the slow groups
#   --only PROJECT      run all tests of one folder under tests/ (Shared.Tests, Integration, ...), Lint or Analyzers
#   --filter TEXT       run only the tests whose full name contains TEXT
#   --fuzz-seconds N    fuzz each target for N seconds (default 1, and 3 in the group "fuzz")
#   --seeds N           run only the cluster simulation, with N seeds (starting at S, or at 1)
#   --seed S            repeat one run of the simulation; --trace prints every event
#   --new-seeds [N]     draw new seeds for all random tests and print their number; with N, repeat such a run
#   --no-build          use what is already built; the analyzers do not run then
#   --coverage          list the lines that the selected tests never reach, in TestResults/uncovered.txt
#   --write-docs        rewrite the generated documents instead of comparing them
#
# A test fails if it takes longer than 300 seconds (900 in the slow integration groups), or than MAILCLUSTER_TEST_LIMIT.
# As root, missing mail clients and servers are installed, and a skipped test counts as failed.
# Otherwise the command to install them is printed, and the tests that need them are skipped.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")" || exit
# shellcheck source=build-settings.sh
source ./build-settings.sh

projects=(Lint Tidy.Tests Shared.Tests Shared.Fuzz Actors.Tests ActorKit.Tests Simulation LoadTest.Tests Remote.Tests
  Calendars.Tests Frontend.Tests Deployment)
# These groups share their processes with "quick", so that classes of different groups can run side by side.
joined_groups=(operations crashes imports browsers console certificates directories filters sieve policy sending
  calendars objects tls sharing sso cluster failover)
integration_groups=("${joined_groups[@]}" load upgrades packages)
slow_groups=(seeds fuzz kubernetes "${integration_groups[@]}")

usage() { sed -n '2,/^set /s/^# \{0,1\}//p' "$0"; }
refuse() { echo "$1" >&2; exit 2; }
contains() { [[ " ${*:2} " == *" $1 "* ]]; }

suites=() build=1 seeds=() coverage=
while [ $# -gt 0 ]; do
  case $1 in
    --full) suites+=("${projects[@]}" Analyzers quick "${slow_groups[@]}") ;;
    --group)
      contains "${2:-}" quick "${slow_groups[@]}" || refuse "--group needs one of: quick ${slow_groups[*]}"
      suites+=("$2"); shift ;;
    --list-groups) printf '%s\n' "${slow_groups[@]}"; exit 0 ;;
    --only)
      contains "${2:-}" "${projects[@]}" Integration Analyzers ||
        refuse "--only needs one of: ${projects[*]} Integration Analyzers"
      if [ "$2" = Integration ]; then suites+=(quick "${integration_groups[@]}"); else suites+=("$2"); fi
      shift ;;
    --filter) export FILTER=${2:?--filter needs a text}; shift ;;
    --fuzz-seconds)
      [[ ${2:-} =~ ^[0-9]+$ ]] || refuse "--fuzz-seconds needs a number, not '${2:-}'"
      export FUZZ_SECONDS=$2; shift ;;
    --seeds | --seed | --from) seeds+=("$1" "${2:?$1 needs a number}"); shift ;;
    --new-seeds)
      export MAILCLUSTER_SEED_OFFSET=$((10000 + RANDOM * 30))
      if [[ ${2:-} =~ ^[1-9][0-9]{0,5}$ ]]; then MAILCLUSTER_SEED_OFFSET=$2; shift; fi ;;
    --trace) seeds+=("$1") ;;
    --no-build) build= ;;
    --coverage) coverage=1 ;;
    --write-docs) export MAILCLUSTER_WRITE_DOCS=1 ;;
    -h | --help) usage; exit 0 ;;
    *) refuse "unknown option: $1"$'\n'"$(usage)" ;;
  esac
  shift
done
if [ ${#suites[@]} -eq 0 ]; then
  suites=("${projects[@]}" quick)
  export MAILCLUSTER_TIER=quick MAILCLUSTER_SEEDS=${MAILCLUSTER_SEEDS:-40}
fi
[ -n "$build" ] || [ "${suites[*]}" != Analyzers ] || refuse "The analyzers run in the build. Leave out --no-build."
if contains fuzz "${suites[@]}"; then suites=("${suites[@]/#Shared.Fuzz/fuzz}"); fi # the same targets, for longer
if contains objects "${suites[@]}"; then suites+=(object-store); fi # the part of this group in Actors.Tests

if [ ${#seeds[@]} -gt 0 ]; then
  [ -z "$build" ] || build_without_analyzers tests/Simulation -v q || exit 1
  exec tests/Simulation/bin/Release/net10.0/MailCluster.Simulation "${seeds[@]}"
fi

# selected NAME...: prints those of the names that this run includes.
selected() {
  local name
  for name in "$@"; do
    if contains "$name" "${suites[@]}"; then echo "$name"; fi
  done | paste -sd+
}

show_projects() {
  sed -u -e '/Restored \|Determining projects\|up-to-date for restore\|Skipping analyzers/d' -e 's/^ *\(.*\) -> .*/   \1/'
}

# Only the slow integration groups start the program often enough to gain from compiling it ahead of time.
# The analyzers are part of the build, and count as one test.
build_tests() {
  local target=MailCluster.sln options=(-v m -tl:off -clp:NoSummary)
  [ -n "$(selected "${integration_groups[@]}")" ] || options+=(-p:PublishReadyToRun=false)
  if [ ${#suites[@]} -eq 1 ]; then
    if [ "${suites[0]}" = Lint ]; then return 0; fi
    if contains "${suites[0]}" "${projects[@]}"; then target=tests/${suites[0]}; fi
  fi
  echo "== build"
  if contains Analyzers "${suites[@]}" && [ -z "${FILTER:-}" ]; then
    compile build "$target" "${options[@]}" | show_projects && passed=1
  else
    build_without_analyzers "$target" "${options[@]}" | show_projects
  fi
}

show_seeds() {
  [ -z "${MAILCLUSTER_SEED_OFFSET:-}" ] || echo "== repeat these seeds with --new-seeds $MAILCLUSTER_SEED_OFFSET"
}

show_seeds
mkdir -p TestResults
passed=0 failed=0 skipped=0
finish() {
  show_seeds
  [ "$skipped" -eq 0 ] || echo "$skipped skipped"
  [ $((passed + failed)) -gt 0 ] || failed=1 # a run without tests has shown nothing
  echo "$passed passed, $failed failed"
  [ "$failed" -eq 0 ]
  exit
}

# lower_priority NICENESS: lowers the priority of the current subshell and gives it more time. All builds share one
# compiler server, because a second one would spend a minute on compiling the compiler again.
lower_priority() {
  renice -n "$1" -p "$BASHPID" >/dev/null
  export TIME_LIMIT=4800 MAILCLUSTER_TEST_LIMIT=${MAILCLUSTER_TEST_LIMIT:-1200}
}

# prepare GROUP COMMAND: builds the programs that GROUP tests, if this run includes it, and then creates GROUP.built.
prepare() {
  local code=0
  lower_priority 5
  { ! contains "$1" "${suites[@]}" || "$2"; } >"TestResults/$1.log" 2>&1 || code=$?
  touch "TestResults/$1.built"
  return $code
}

# Installing mostly waits for the network and the disk, so it runs beside the builds.
rm -f TestResults/{upgrades,packages}.built
tests/install-tools.sh "${suites[@]}" &
installing=$!
prepare upgrades tests/Integration/build-old.sh &
old_job=$!
[ -z "$build" ] || build_tests || { wait; failed=1; echo "The build failed."; finish; }
prepare packages ./package.sh &
packages_job=$!
wait "$installing"
[ -z "$coverage" ] || tests/coverage.sh prepare || { wait; failed=1; finish; }

sync -f . # otherwise the build's output is written to the disk while the first tests wait for it
tests/watch-stalls.sh $$ TestResults/disk-probe >TestResults/stalls.log 2>&1 &

# The long simulation depends on no timer, so it runs beside the queue at a lower priority.
background=() simulation=$(selected Simulation)
if contains seeds "${suites[@]}"; then background=("$(selected Simulation seeds)") simulation=; fi

# "alone" are the classes of the joined groups that need the machine lock, and "parallel" are the others.
# Frontend.Tests and "upgrades" need that lock briefly too, so they start when "alone" has probably ended.
# "packages" comes early, because it builds a checkout, and the compiler server exits after ten idle minutes.
JOINED_GROUPS=$(selected quick "${joined_groups[@]}")
export JOINED_GROUPS
read -ra queue <<<"${JOINED_GROUPS:+alone} $(selected packages) ${JOINED_GROUPS:+parallel} \
  $(selected Actors.Tests Frontend.Tests upgrades | tr + ' ') $simulation $(selected object-store kubernetes Shared.Tests \
  fuzz Shared.Fuzz Deployment ActorKit.Tests Remote.Tests Lint Tidy.Tests Calendars.Tests LoadTest.Tests | tr + ' ')"
read -ra last <<<"$(selected load)"
runs=("${background[@]}" "${queue[@]}" "${last[@]}")
for name in "${runs[@]}"; do
  echo "0 1 0" >"TestResults/$name.counts" # a run that does not finish has failed
  : >"TestResults/$name.seconds"
  : >"TestResults/$name.failures"
  rm -rf "TestResults/$name.taken"
done

run() {
  local name
  for name in "$@"; do
    echo "== $name, $SECONDS s after the start"
    if [ -n "$coverage" ]; then tests/coverage.sh run "$name"; else tests/run-suite.sh "$name"; fi
  done
}

# wait_for JOB LOG
wait_for() {
  wait "$1" || failed=$((failed + 1))
  cat "TestResults/$2.log"
}

# Runs each entry of the queue that the other worker has not taken.
work() {
  local name
  for name in "${queue[@]}"; do
    mkdir "TestResults/$name.taken" 2>/dev/null || continue
    while contains "$name" upgrades packages && [ ! -e "TestResults/$name.built" ]; do sleep 1; done
    run "$name"
  done
}

# Many tests run one at a time and often wait, so two workers share the queue. The group "load" needs both cores.
{ lower_priority 5; run "${background[@]}"; } >TestResults/untimed.log 2>&1 &
untimed_job=$!
work &
worker_job=$!
work
wait "$worker_job" || failed=$((failed + 1))
wait_for "$old_job" upgrades
wait_for "$packages_job" packages
wait_for "$untimed_job" untimed
run "${last[@]}"
[ -z "$coverage" ] || tests/coverage.sh report || failed=$((failed + 1))

echo "== the slowest test classes, in seconds; all are in TestResults/*.seconds"
for name in "${runs[@]}"; do cat "TestResults/$name.seconds"; done | sort -rn | head -n 15
for name in "${runs[@]}"; do
  read -r p f s <"TestResults/$name.counts"
  passed=$((passed + p)) failed=$((failed + f)) skipped=$((skipped + s))
  if [ "$f" -gt 0 ]; then
    echo "== $name: $f failed; up to ten follow"
    head -n 60 "TestResults/$name.failures"
  fi
done
if [ -n "$JOINED_GROUPS" ] && [ -z "${FILTER:-}" ] && ! grep -q '[1-9]' TestResults/{alone,parallel}.counts; then
  echo "== no integration test has run"
  failed=$((failed + 1))
fi
if [ "$failed" -gt 0 ] && [ -s TestResults/stalls.log ]; then
  echo "== the longest stalls of this machine, with the time (UTC) at which they ended"
  awk '{ print $(NF - 1), $0 }' TestResults/stalls.log | sort -rn | head -n 10 | cut -d ' ' -f 2-
fi
echo "== finished after $SECONDS s"
finish
