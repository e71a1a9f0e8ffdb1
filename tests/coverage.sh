#!/usr/bin/env bash
# Measures line coverage for "./test.sh --coverage", also in the nodes that the tests start.
#
#   tests/coverage.sh prepare | run SUITE | report
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

version=18.12.0
tools=${XDG_CACHE_HOME:-$HOME/.cache}/mailcluster/coverage-$version
parts=TestResults/coverage
export DOTNET_COVERAGE_TELEMETRY_OPTOUT=1 DOTNET_COVERAGE_NOLOGO=1

case $1 in
  prepare)
    [ -x "$tools/dotnet-coverage" ] || dotnet tool install dotnet-coverage --version $version --tool-path "$tools"
    rm -rf $parts ;;
  run)
    # Precompiled code cannot be instrumented.
    assemblies="mailcluster $(basename -a -s .csproj src/*/*.csproj | paste -sd ' ')"
    DOTNET_ReadyToRun_ExcludeList=$assemblies "$tools/dotnet-coverage" collect --settings tests/coverage.xml \
      --output "$parts/$2.coverage" -- tests/run-suite.sh "$2" ;;
  report)
    "$tools/dotnet-coverage" merge $parts/*.coverage -f cobertura -o TestResults/cobertura.xml >/dev/null
    python3 tests/uncovered.py TestResults/cobertura.xml TestResults/uncovered.txt ;;
esac
