#!/usr/bin/env bash
# Installs what the tests need, builds, runs the tests and ends with "N passed, N failed".
#
#   ./test.sh [--full | --drills [NAME...] | --group GROUP... | --only PROJECT...] [--filter TEXT] [--new-seeds [N]]
#   ./test.sh --seeds N [--from S] | --seed S [--trace]
#
# Without options it runs the quick tier: fast tests of every area, real mail clients, one kill -9 test and one
# three-node test. Seeded histories then play a fifth of their seeds, and store suites run on SQLite only.
#
#   --full              run the analyzers, the linters and all tests except the drills, as CI does
#   --drills [NAME...]  run the long rehearsals, or those of the named groups
#   --list-drills       print the names of the groups that have drills
#   --group GROUP       run only this slow group, or "quick" for the other integration tests, without their drills
#   --list-groups       print the names of the slow groups
#   --only PROJECT      run the full tier of one folder under tests/ (Shared.Tests, Integration, ...), Lint or Analyzers
#   --filter TEXT       run only the tests whose full name contains TEXT
#   --fuzz-seconds N    fuzz each target for N seconds (default 1, and 3 in the drill "fuzz")
#   --seeds N           run only the cluster simulation, with N seeds (starting at S, or at 1)
#   --seed S            repeat one run of the simulation; --trace prints every event
#   --new-seeds [N]     draw new seeds for all random tests and print their number; with N, repeat such a run
#   --repeat N          run the selected tests N times beside a CPU load, and keep the output of the failed rounds
#   --no-build          use what is already built; the analyzers do not run then
#   --coverage          list the lines that the selected tests never reach, in TestResults/uncovered.txt
#   --write-docs        rewrite the generated documents instead of comparing them
#
# A test fails if it takes longer than 300 seconds (900 in the slow integration groups), or than MAILCLUSTER_TEST_LIMIT.
# As root, missing programs are installed, and a skipped test counts as failed. The quick tier needs no server except
# PostgreSQL, and no package is ever removed. The logs of the suites are in TestResults.
# For other users, the install command is printed, and the tests that need a missing program are skipped.
# In CI, every skipped test counts as failed, unless tests/excused-skips.txt names it.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")" || exit
# shellcheck source=build-settings.sh
source ./build-settings.sh
# shellcheck source=tests/jobs.sh
source tests/jobs.sh

quick_projects=(Tidy.Tests Shared.Tests Actors.Tests ActorKit.Tests Simulation LoadTest.Tests Remote.Tests
  Calendars.Tests Frontend.Tests Deployment)
projects=(Lint Shared.Fuzz "${quick_projects[@]}")
# These groups share their processes with "quick", so that classes of different groups can run side by side.
joined_groups=(operations crashes imports browsers console certificates directories filters sieve policy sending
  calendars objects tls sharing sso cluster failover)
integration_groups=("${joined_groups[@]}" load upgrades packages)
slow_groups=(seeds fuzz kubernetes "${integration_groups[@]}")
drills=(seeds fuzz quick operations imports console certificates directories filters sieve sending calendars objects tls
  sharing cluster failover load upgrades packages containers)

usage() { sed -n '2,/^set /s/^# \{0,1\}//p' "$0"; }
refuse() { echo "$1" >&2; exit 2; }
contains() { [[ " ${*:2} " == *" $1 "* ]]; }

suites=() named_drills=() build=1 seeds=() coverage='' rounds='' arguments=("$@")
while [ $# -gt 0 ]; do
  case $1 in
    --full) suites+=("${projects[@]}" Analyzers quick "${slow_groups[@]}") ;;
    --drills)
      [[ ${2:--} != -* ]] || named_drills+=("${drills[@]}")
      while [[ ${2:--} != -* ]]; do
        contains "$2" "${drills[@]}" || refuse "--drills takes any of: ${drills[*]}"
        named_drills+=("$2")
        shift
      done ;;
    --list-drills) printf '%s\n' "${drills[@]}"; exit 0 ;;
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
    --repeat)
      [[ ${2:-} =~ ^[1-9][0-9]{0,3}$ ]] || refuse "--repeat needs a number from 1 to 9999, not '${2:-}'"
      rounds=$2; shift ;;
    --trace) seeds+=("$1") ;;
    --no-build) build= ;;
    --coverage) coverage=1 ;;
    --write-docs) export MAILCLUSTER_WRITE_DOCS=1 ;;
    -h | --help) usage; exit 0 ;;
    *) refuse "unknown option: $1"$'\n'"$(usage)" ;;
  esac
  shift
done
export MAILCLUSTER_TIER=full
if [ ${#named_drills[@]} -gt 0 ]; then
  [ ${#suites[@]} -eq 0 ] || refuse "--drills cannot be combined with --full, --group or --only."
  suites=("${named_drills[@]}")
  MAILCLUSTER_TIER=drill
elif [ ${#suites[@]} -eq 0 ]; then
  suites=("${quick_projects[@]}" quick)
  MAILCLUSTER_TIER=quick
elif [ "${suites[*]}" = tls ]; then
  MAILCLUSTER_TIER=drill # this group has nothing else
fi
[ -n "$build" ] || [ "${suites[*]}" != Analyzers ] || refuse "The analyzers run in the build. Leave out --no-build."
if [ -n "$rounds" ] && [[ -n $coverage || ${#seeds[@]} -gt 0 || ${suites[*]} == Analyzers ]]; then
  refuse "--repeat cannot be combined with --coverage, --seed, --seeds or --only Analyzers."
fi
if contains fuzz "${suites[@]}"; then suites=("${suites[@]/#Shared.Fuzz/fuzz}"); fi # the same targets
if contains objects "${suites[@]}"; then suites+=(object-store); fi # the part of this group in Actors.Tests

if [ ${#seeds[@]} -gt 0 ]; then
  [ -z "$build" ] || build_without_analyzers tests/Simulation -v q || exit 1
  exec tests/Simulation/bin/Release/net11.0/MailCluster.Simulation "${seeds[@]}"
fi

# selected NAME...: prints those of the names that this run includes.
selected() {
  local name
  for name in "$@"; do
    if contains "$name" "${suites[@]}"; then echo "$name"; fi
  done | paste -sd+
}

show_projects() {
  sed -u -e '/Restored \|Determining projects\|up-to-date for restore\|Skipping analyzers/d' \
    -e '/^$\|^Build succeeded\|^ *0 \(Warning\|Error\)\|^Time Elapsed/d' -e 's/^ *\(.*\) -> .*/   \1/'
}

# Only the slow integration groups start the program often enough to gain from compiling it ahead of time.
# The analyzers are part of the build, and count as one test.
build_tests() {
  local target=MailCluster.sln options=(-v m -tl:off -clp:NoSummary)
  [ -n "$(selected "${integration_groups[@]}" containers)" ] || options+=(-p:PublishReadyToRun=false)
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

# repeat_tests: builds once, and runs this script with its other arguments in each round.
repeat_tests() {
  local others=()
  set -- "${arguments[@]}"
  while [ $# -gt 0 ]; do
    if [ "$1" = --repeat ]; then shift; else others+=("$1"); fi
    shift
  done
  [ -z "$build" ] || build_tests || { echo "The build failed."; exit 1; }
  exec tests/repeat.sh "$rounds" ./test.sh "${others[@]}" --no-build
}

[ -z "$rounds" ] || repeat_tests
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
# shellcheck disable=SC2317 # it is called through start_job
lower_priority() {
  renice -n "$1" -p "$BASHPID" >/dev/null
  export TIME_LIMIT=4800 MAILCLUSTER_TEST_LIMIT=${MAILCLUSTER_TEST_LIMIT:-1200}
}

# prepare GROUP COMMAND: builds the programs that GROUP tests, if this run includes it.
# shellcheck disable=SC2317 # it is called through start_job
prepare() {
  lower_priority 5
  { ! contains "$1" "${suites[@]}" || "$2"; } >"TestResults/$1.build.log" 2>&1
}

# Installing mostly waits for the network and the disk, so it runs beside the builds.
start_job install tests/install-tools.sh "${suites[@]}"
start_job build-upgrades prepare upgrades tests/Integration/build-old.sh
[ -z "$build" ] || build_tests || { wait; failed=1; echo "The build failed."; finish; }
if [ "$MAILCLUSTER_TIER" = drill ]; then packager=./package.sh; else packager=true; fi # only drills use the packages
start_job build-packages prepare packages "$packager"
wait_for_job install || { wait; failed=1; echo "The programs that the tests need were not installed."; finish; }
[ -z "$coverage" ] || tests/coverage.sh prepare || { wait; failed=1; finish; }

echo "== tests of the $MAILCLUSTER_TIER tier, after $SECONDS s"
[ -z "${FILTER:-}" ] || echo "   The filter searches only this tier. See --full, --only and --drills."
sync -f . # otherwise the build's output is written to the disk while the first tests wait for it
tests/watch-stalls.sh $$ TestResults/disk-probe >TestResults/stalls.log 2>&1 &

# The long simulation depends on no timer, so it runs beside the queue at a lower priority.
background=() simulation=$(selected Simulation)
if contains seeds "${suites[@]}"; then background=(seeds) simulation=; fi

# The group "load" needs both cores only in bursts. These suites depend on no timer either, and use the time in between.
beside_load=() untimed=$(selected Shared.Tests Lint Tidy.Tests Calendars.Tests | tr + ' ')
if contains load "${suites[@]}"; then
  read -ra beside_load <<<"$untimed"
  untimed=
fi

# "alone" are the classes of the joined groups that need the machine lock, and "parallel" are the others.
# The longest suites start first, so that none of them ends alone. "packages" comes early, because its drill builds a
# checkout, and the compiler server exits after ten idle minutes.
JOINED_GROUPS=$(selected quick "${joined_groups[@]}")
export JOINED_GROUPS
read -ra queue <<<"$(selected Frontend.Tests) ${JOINED_GROUPS:+alone} $(selected packages) ${JOINED_GROUPS:+parallel} \
  $(selected upgrades Actors.Tests | tr + ' ') $simulation $(selected object-store kubernetes ActorKit.Tests \
  fuzz Shared.Fuzz Deployment Remote.Tests LoadTest.Tests | tr + ' ') $untimed"
read -ra last <<<"$(selected load containers | tr + ' ')"
runs=("${background[@]}" "${queue[@]}" "${beside_load[@]}" "${last[@]}")
for name in "${runs[@]}"; do
  echo "0 1 0" >"TestResults/$name.counts" # a run that does not finish has failed
  : >"TestResults/$name.seconds"
  : >"TestResults/$name.failures"
  rm -rf "TestResults/$name.taken"
done

run() {
  local name
  for name in "$@"; do
    if [ -n "$coverage" ]; then tests/coverage.sh run "$name"; else tests/run-suite.sh "$name"; fi
  done
}

# run_untimed NICENESS [SUITE]...
# shellcheck disable=SC2317 # it is called through start_job
run_untimed() {
  lower_priority "$1"
  run "${@:2}"
}

# wait_for_build GROUP: waits for "prepare", and shows its output if it has failed.
wait_for_build() {
  if wait_for_job "build-$1"; then
    grep 'is not tested' "TestResults/$1.build.log"
  else
    failed=$((failed + 1))
    cat "TestResults/$1.build.log"
  fi
}

# Runs each entry of the queue that the other worker has not taken.
work() {
  local name
  for name in "${queue[@]}"; do
    mkdir "TestResults/$name.taken" 2>/dev/null || continue
    while contains "$name" upgrades packages && ! job_has_ended "build-$name"; do sleep 1; done
    run "$name"
  done
}

# Many tests run one at a time and often wait, so two workers share the queue. The group "load" needs both cores.
start_job untimed run_untimed 5 "${background[@]}"
start_job worker work
work
wait_for_job worker || failed=$((failed + 1))
wait_for_build upgrades
wait_for_build packages
wait_for_job untimed || failed=$((failed + 1))
start_job beside-load run_untimed 15 "${beside_load[@]}"
run "${last[@]}"
wait_for_job beside-load || failed=$((failed + 1))
[ -z "$coverage" ] || tests/coverage.sh report || failed=$((failed + 1))

for name in "${runs[@]}"; do
  read -r p f s <"TestResults/$name.counts"
  passed=$((passed + p)) failed=$((failed + f)) skipped=$((skipped + s))
  if [ "$f" -gt 0 ]; then
    echo "== $name: $f failed; up to ten follow, and all are in TestResults/$name.log"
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
