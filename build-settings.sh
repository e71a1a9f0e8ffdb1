# shellcheck shell=bash
# How ./run.sh, ./mailcluster, ./test.sh and ./package.sh build. They share the output, so they must agree.
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1

# build_without_analyzers PROJECT [OPTION]...
# Analyzers take half of a build. With these two properties, the next "dotnet build" by hand still runs them.
# The compilers exit too soon to gain from profiling themselves.
build_without_analyzers() {
  DOTNET_TieredPGO=0 dotnet build "$@" -c Release -nodereuse:false \
    -p:IsImplicitlyTriggeredBuild=true -p:OptimizeImplicitlyTriggeredBuild=true
}

# build_program ROOT: builds the program for use in the checkout, and shows each project as it is finished.
# It is not compiled ahead of time, which would take a third of the build and save a few seconds at each start.
build_program() {
  local total
  total=$(find "$1/src" -maxdepth 2 -name '*.csproj' | wc -l)
  echo "Building MailCluster. The first build takes a few minutes." >&2
  build_without_analyzers "$1/src/Frontend" -v m -tl:off -clp:NoSummary -p:PublishReadyToRun=false 2>&1 | {
    local line built=0
    while IFS= read -r line; do
      case $line in
        *' -> '*) built=$((built + 1)); echo "  [$built/$total]${line%% -> *}" ;;
        *error* | *warning*) echo "$line" ;;
      esac
    done
  } >&2
  return "${PIPESTATUS[0]}"
}
