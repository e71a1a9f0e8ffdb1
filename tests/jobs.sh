# shellcheck shell=bash
# The background jobs of ./test.sh. Each job writes its exit code to TestResults/NAME.code. "wait" alone is not enough:
# a long run uses all process ids, and bash forgets a finished job as soon as another child gets its id.
declare -A job_ids=()

# start_job NAME COMMAND [ARGUMENT]...
start_job() {
  local name=$1
  shift
  rm -f "TestResults/$name.code"
  {
    ("$@")
    echo $? >"TestResults/$name.code"
  } &
  job_ids[$name]=$!
}

job_has_ended() { [ -s "TestResults/$1.code" ]; }

# wait_for_job NAME: waits for the job, and fails unless it has ended with 0.
wait_for_job() {
  local code=unknown
  job_has_ended "$1" || wait "${job_ids[$1]}" 2>/dev/null
  if job_has_ended "$1"; then read -r code <"TestResults/$1.code"; fi
  [ "$code" != 0 ] || return 0
  echo "== the job '$1' has failed; its exit code is $code"
  return 1
}
