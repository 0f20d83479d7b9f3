# Sourced by tests/run. Runs phases in the foreground or background, counts their results and prints the summary.
# shellcheck shell=bash

PASSED=0 FAILED=0 SKIPPED=0 FAILURES=()
declare -A JOBS=()
RUN_DIRECTORY=$(mktemp -d)
touch "$RUN_DIRECTORY"/{phases,tests,skipped}

clean_up() {
  local phase
  for phase in "${!JOBS[@]}"; do has_ended "$phase" || kill -- "-${JOBS[$phase]}" 2> /dev/null || true; done
  rm -rf "$RUN_DIRECTORY"
}
trap clean_up EXIT

# Prints the CPU seconds used by the whole machine. Per-process times would miss compiler servers and lab kernels.
machine_cpu_seconds() {
  awk -v ticks="$(getconf CLK_TCK)" '/^cpu / { print int(($2 + $3 + $4 + $7 + $8) / ticks) }' /proc/stat
}
CPU_AT_START=$(machine_cpu_seconds)

# timed PHASE COMMAND...: runs a command and records its duration for the summary, even if it fails.
timed() (
  phase_name=$1 phase_start=$SECONDS
  trap 'echo "$phase_start $((SECONDS - phase_start)) $phase_name" >> "$RUN_DIRECTORY/phases"' EXIT
  "${@:2}"
)

# start_job PHASE COMMAND...: starts a phase in the background, in its own process group so that clean_up can end it.
start_job() {
  set -m
  run_job "$@" < /dev/null > "$RUN_DIRECTORY/$1.log" 2>&1 &
  JOBS[$1]=$!
  set +m
}

# Process IDs wrap around during a run, and bash forgets a job's exit code when another child gets its ID. Each job
# therefore writes its code to a file, and its ID is not used after that.
run_job() {
  set +e
  (set -e; timed "$@")
  echo $? > "$RUN_DIRECTORY/$1.code"
}

has_ended() { [ -s "$RUN_DIRECTORY/$1.code" ]; }

# at_niceness NICENESS COMMAND...: runs a background job at low priority, so that it does not delay tests.
at_niceness() {
  renice -n "$1" $BASHPID > /dev/null
  MSBUILDDISABLENODEREUSE=1 "${@:2}"
}

# wait_for_job PHASE: waits for a background phase, prints its output and returns its exit code.
wait_for_job() {
  local code=0
  say "== $1"
  has_ended "$1" || wait "${JOBS[$1]}" || code=$?
  ! has_ended "$1" || code=$(< "$RUN_DIRECTORY/$1.code")
  unset "JOBS[$1]"
  cat "$RUN_DIRECTORY/$1.log"
  return "$code"
}

# collect_suite PHASE...: waits for suites that were started with start_job and counts their results.
collect_suite() {
  local phase code
  for phase; do
    code=0
    wait_for_job "$phase" || code=$?
    count_results "$phase" 1 $code
  done
}

# run_suite PHASE PROGRAMS COMMAND...: runs a command that prints one result line for each of its test programs.
run_suite() {
  local code=0
  say "== $1"
  timed "$1" "${@:3}" 2>&1 | tee "$RUN_DIRECTORY/$1.log" || code=$?
  count_results "$1" "$2" $code
}

# skip_suite PHASE REASON
skip_suite() {
  SKIPPED=$((SKIPPED + 1))
  say "SKIPPED $1: $2" | tee -a "$RUN_DIRECTORY/skipped"
}

record_failure() {
  say "$1"
  FAILED=$((FAILED + 1))
  FAILURES+=("$1")
}

# count_results PHASE PROGRAMS EXIT_CODE
count_results() {
  local phase=$1 programs=$2 code=$3 log=$RUN_DIRECTORY/$1.log finished passed failed skipped
  sed -i -E 's/^kernel [0-9]+: //' "$log"
  sed -nE 's/^  \(([0-9.]+) s\) (.*)$/\1 s  \2/p' "$log" >> "$RUN_DIRECTORY/tests"
  sed -n '/^SKIPPED /p' "$log" >> "$RUN_DIRECTORY/skipped"
  mapfile -t -O ${#FAILURES[@]} FAILURES < <(sed -n 's/^failed: //p' "$log" | cut -c-6000)
  read -r finished passed failed skipped < <(awk '
    /^[0-9]+ passed, [0-9]+ failed, [0-9]+ skipped$/ { n++; p += $1; f += $3; s += $5 }
    END { print n + 0, p + 0, f + 0, s + 0 }' "$log")
  PASSED=$((PASSED + passed)) FAILED=$((FAILED + failed)) SKIPPED=$((SKIPPED + skipped))
  say "$phase: $passed passed, $failed failed, $skipped skipped"
  if ((finished < programs)); then
    record_failure "$phase: a test program exited with code $code before reporting its results"
  elif ((passed + failed == 0)); then
    record_failure "$phase: no tests ran"
  elif ((code != 0 && failed == 0)); then
    record_failure "$phase: a test program reported no failures but exited with code $code"
  fi
}

# single_test COMMAND...: reports the command's exit code as the result of one test.
single_test() {
  local log
  log=$(mktemp -p "$RUN_DIRECTORY")
  if "$@" 2>&1 | tee "$log"; then
    echo "1 passed, 0 failed, 0 skipped"
  else
    echo "failed: $*$(tail -n 30 "$log" | sed 's/^/ | /' | tr -d '\n')"
    echo "0 passed, 1 failed, 0 skipped"
  fi
}

print_summary() {
  say "== summary"
  cat "$RUN_DIRECTORY/skipped"
  sort -rn "$RUN_DIRECTORY/tests" | sed -n -e '1i Slowest tests:' -e '1,10s/^/  /p'
  ((${#FAILURES[@]} == 0)) || printf 'failed: %s\n' "${FAILURES[@]}" | sed 's/ | /\n    /g'
  printf '%-20s %7s %9s\n' Phase Start Duration
  sort -sn "$RUN_DIRECTORY/phases" | awk '{ printf "  %-18s %5d s %7d s\n", $3, $1, $2 }'
  say "Total: $((SECONDS / 60)) min $((SECONDS % 60)) s; machine CPU time: $(($(machine_cpu_seconds) - CPU_AT_START)) s"
  if ((${#FAILURES[@]} > 0)); then
    say "Failed tests:"
    printf '  %s\n' "${FAILURES[@]}" | sed 's/ | .*//' | cut -c-500
  fi
  say "$PASSED passed, $FAILED failed, $SKIPPED skipped"
  ((FAILED == 0))
}
