# shellcheck shell=bash
# How ./run.sh, ./mailcluster, ./test.sh and ./package.sh build. They share the output, so they must agree.
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1

# compile COMMAND [ARGUMENT]...: runs dotnet with settings for the compilers' own runtime. They exit too soon to gain
# from profiling themselves. Early optimization and rare garbage collections save another fifth of their CPU time.
# The numbers are hexadecimal.
compile() {
  DOTNET_TieredPGO=0 DOTNET_TC_CallCountingDelayMs=0 DOTNET_TC_CallCountThreshold=100 DOTNET_EnableWriteXorExecute=0 \
    DOTNET_gcServer=0 DOTNET_gcConcurrent=0 DOTNET_GCgen0size=10000000 dotnet "$@" -c Release -nodereuse:false
}

# build_without_analyzers PROJECT [OPTION]...
# Analyzers take half of a build. With these two properties, the next "dotnet build" by hand still runs them.
build_without_analyzers() {
  compile build "$@" -p:IsImplicitlyTriggeredBuild=true -p:OptimizeImplicitlyTriggeredBuild=true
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
