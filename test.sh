#!/usr/bin/env bash
# Installs what the tests need, builds, runs the tests and ends with "N passed, N failed".
#
#   ./test.sh [--full | --group GROUP... | --only PROJECT...] [--filter TEXT] [--no-build] [--write-docs]
#   ./test.sh --seeds N [--from S] | --seed S [--trace]
#
# Without options it runs the quick tier: unit tests, single-node integration tests, one kill -9 test and one
# three-node test.
#
#   --full              run the quick tier and all slow groups
#   --group GROUP       run only this slow group, or "quick" for the integration tests of the quick tier
#   --list-groups       print the names of the slow groups
#   --only PROJECT      run all tests of one folder under tests/ (Shared.Tests, Integration, ...), or Lint
#   --filter TEXT       run only the tests whose full name contains TEXT
#   --fuzz-seconds N    fuzz each target for N seconds (default 1, and 3 in the group "fuzz")
#   --seeds N           run only the cluster simulation, with N seeds (starting at S, or at 1)
#   --seed S            repeat one run of the simulation; --trace prints every event
#   --no-build          use what is already built
#   --write-docs        rewrite the generated documents instead of comparing them
#
# As root, missing mail clients and servers are installed, and a skipped test counts as failed.
# Otherwise the command to install them is printed, and the tests that need them are skipped.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")" || exit
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
export DOTNET_TieredPGO=0 # the compiler exits too soon to gain from profiling itself

projects=(Lint Tidy.Tests Shared.Tests Shared.Fuzz Actors.Tests ActorKit.Tests Simulation LoadTest.Tests Remote.Tests
  Calendars.Tests Frontend.Tests Deployment)
integration_groups=(crashes imports browsers console certificates directories filters sieve policy sending calendars
  objects tls load cluster failover upgrades packages)
slow_groups=(seeds fuzz kubernetes "${integration_groups[@]}")

usage() { sed -n '2,/^set /s/^# \{0,1\}//p' "$0"; }
refuse() { echo "$1" >&2; exit 2; }
contains() { [[ " ${*:2} " == *" $1 "* ]]; }

suites=() build=1 seeds=()
while [ $# -gt 0 ]; do
  case $1 in
    --full) suites+=("${projects[@]}" quick "${slow_groups[@]}") ;;
    --group)
      contains "${2:-}" quick "${slow_groups[@]}" || refuse "--group needs one of: quick ${slow_groups[*]}"
      suites+=("$2"); shift ;;
    --list-groups) printf '%s\n' "${slow_groups[@]}"; exit 0 ;;
    --only)
      contains "${2:-}" "${projects[@]}" Integration || refuse "--only needs one of: ${projects[*]} Integration"
      if [ "$2" = Integration ]; then suites+=(quick "${integration_groups[@]}"); else suites+=("$2"); fi
      shift ;;
    --filter) export FILTER=${2:?--filter needs a text}; shift ;;
    --fuzz-seconds)
      [[ ${2:-} =~ ^[0-9]+$ ]] || refuse "--fuzz-seconds needs a number, not '${2:-}'"
      export FUZZ_SECONDS=$2; shift ;;
    --seeds | --seed | --from) seeds+=("$1" "${2:?$1 needs a number}"); shift ;;
    --trace) seeds+=("$1") ;;
    --no-build) build= ;;
    --write-docs) export MAILCLUSTER_WRITE_DOCS=1 ;;
    -h | --help) usage; exit 0 ;;
    *) refuse "unknown option: $1"$'\n'"$(usage)" ;;
  esac
  shift
done
[ ${#suites[@]} -gt 0 ] || suites=("${projects[@]}" quick)

if [ ${#seeds[@]} -gt 0 ]; then
  [ -z "$build" ] || dotnet build tests/Simulation -c Release -v q -nodereuse:false || exit 1
  DOTNET_TieredPGO=1 exec tests/Simulation/bin/Release/net10.0/MailCluster.Simulation "${seeds[@]}"
fi

mkdir -p TestResults
passed=0 failed=0 skipped=0
finish() {
  [ "$skipped" -eq 0 ] || echo "$skipped skipped"
  [ $((passed + failed)) -gt 0 ] || failed=1 # a run without tests has shown nothing
  echo "$passed passed, $failed failed"
  [ "$failed" -eq 0 ]
  exit
}

# Installing mostly waits for the network and the disk, so it runs beside the build.
tests/install-tools.sh "${suites[@]}" &
installing=$!
[ -z "$build" ] || dotnet build MailCluster.sln -c Release -v q -nodereuse:false || failed=1
wait "$installing"
[ "$failed" -eq 0 ] || { echo "The build failed."; finish; }

# These suites depend on no timer, so they run at low priority on the CPU time that the others leave idle.
untimed=(Lint Tidy.Tests Shared.Tests Simulation seeds)
foreground=() background=()
for suite in "${suites[@]}"; do
  echo "0 1 0" >"TestResults/$suite.counts" # a suite that does not finish has failed
  if contains "$suite" "${untimed[@]}"; then background+=("$suite"); else foreground+=("$suite"); fi
done
[ ${#foreground[@]} -gt 0 ] || { foreground=("${background[@]}") background=(); }

run() {
  echo "== $1, $SECONDS s after the start"
  tests/run-suite.sh "$1"
}

# The last two groups test programs that the build of the solution does not make.
build_programs() {
  if contains upgrades "${suites[@]}"; then tests/Integration/build-old.sh || return; fi
  if contains packages "${suites[@]}"; then ./package.sh; fi
}

(
  renice -n 19 -p "$BASHPID" >/dev/null
  for suite in "${background[@]}"; do run "$suite"; done
  build_programs
) >TestResults/background.log 2>&1 &
background_job=$!

wait_for_background() {
  [ -n "$background_job" ] || return 0
  wait "$background_job" || failed=$((failed + 1))
  background_job=
  cat TestResults/background.log
}

for suite in "${foreground[@]}"; do
  if contains "$suite" upgrades packages; then wait_for_background; fi
  run "$suite"
done
wait_for_background

for suite in "${suites[@]}"; do
  read -r p f s <"TestResults/$suite.counts"
  passed=$((passed + p)) failed=$((failed + f)) skipped=$((skipped + s))
done
echo "== finished after $SECONDS s"
finish
