# Sourced by tests/run. Runs phases in the foreground or background, counts their results and prints the summary.
# shellcheck shell=bash

PASSED=0 FAILED=0 SKIPPED=0 FAILURES=()
SKIPS_FAIL=""
# The reasons for which a machine cannot run a test at all, whatever is installed.
UNSUPPORTED=': needs (a kernel|an x86-64 machine)'
declare -A JOBS=()
RUN_DIRECTORY=$(mktemp -d)
touch "$RUN_DIRECTORY"/{tests,skipped}

# list_descendants PID
list_descendants() {
  local child
  for child in $(pgrep -P "$1" 2> /dev/null); do
    echo "$child"
    list_descendants "$child"
  done
}

# A suite in the foreground has no process group of its own, and a signal may have reached only this script.
clean_up() {
  local phase
  list_descendants $$ > "$RUN_DIRECTORY/descendants"
  xargs -r kill < "$RUN_DIRECTORY/descendants" 2> /dev/null || true
  for phase in "${!JOBS[@]}"; do has_ended "$phase" || kill -- "-${JOBS[$phase]}" 2> /dev/null || true; done
  ! is_tier || kill "$PROGRESS_JOB" 2> /dev/null || true
  rm -rf "$RUN_DIRECTORY"
}
trap clean_up EXIT

# Prints the CPU seconds used by the whole machine. Per-process times would miss compiler servers and lab kernels.
machine_cpu_seconds() {
  awk -v ticks="$(getconf CLK_TCK)" '/^cpu / { print int(($2 + $3 + $4 + $7 + $8) / ticks) }' /proc/stat
}
CPU_AT_START=$(machine_cpu_seconds)

# timed PHASE COMMAND...: runs a command and records its duration, even if it fails.
timed() (
  phase_name=$1 phase_start=$SECONDS
  touch "$RUN_DIRECTORY/$1.running"
  trap 'record_end "$phase_name" "$phase_start"' EXIT
  "${@:2}"
)

# record_end PHASE START
record_end() {
  echo $((SECONDS - $2)) > "$RUN_DIRECTORY/$1.seconds"
  rm "$RUN_DIRECTORY/$1.running"
}

# start_job PHASE COMMAND...: starts a phase in the background, in its own process group so that clean_up can end it.
start_job() {
  rm -f "$RUN_DIRECTORY/$1.code"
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

# wait_for_job PHASE: waits for a background phase and returns its exit code.
wait_for_job() {
  local code=0
  has_ended "$1" || wait "${JOBS[$1]}" || code=$?
  ! has_ended "$1" || code=$(< "$RUN_DIRECTORY/$1.code")
  unset "JOBS[$1]"
  mkdir -p out/logs
  cp "$RUN_DIRECTORY/$1.log" out/logs/
  is_tier || cat "$RUN_DIRECTORY/$1.log"
  return "$code"
}

# wait_for_step PHASE: waits for a background phase that prepares tests, and records a failure if it fails.
wait_for_step() {
  if wait_for_job "$1"; then
    ! is_tier || report "$1: done in $(< "$RUN_DIRECTORY/$1.seconds") s"
  else
    record_failure "$1: this step failed, so the tests that need it did not run"
    print_failure_log "$1"
    return 1
  fi
}

# run_step PHASE COMMAND...
run_step() {
  is_tier || say "== $1"
  start_job "$@"
  wait_for_step "$1"
}

# print_failure_log PHASE: prints the output of the failed tests, or else the end of the log. A suite has printed it.
print_failure_log() {
  local log=$RUN_DIRECTORY/$1.log
  is_tier || return 0
  say "== part of out/logs/$1.log"
  grep -q '^FAILED ' "$log" || { tail -n 100 "$log"; return; }
  awk '/^FAILED / { inside = 1 } /^  (\([0-9.]+ s\) |Test collection )|^SKIPPED / { inside = 0 } inside && n++ < 300' "$log"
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
  if is_tier; then
    timed "$1" "${@:3}" > "$RUN_DIRECTORY/$1.log" 2>&1 || code=$?
  else
    say "== $1"
    timed "$1" "${@:3}" 2>&1 | tee "$RUN_DIRECTORY/$1.log" || code=$?
  fi
  count_results "$1" "$2" $code
}

# skip_suite PHASE REASON
skip_suite() {
  SKIPPED=$((SKIPPED + 1))
  say "SKIPPED $1: $2" >> "$RUN_DIRECTORY/skipped"
}

record_failure() {
  report "$1"
  FAILED=$((FAILED + 1))
  FAILURES+=("$1")
}

# count_results PHASE PROGRAMS EXIT_CODE: in a line that starts with 'failed:', a tab and a bar stand for a line break.
count_results() {
  local phase=$1 programs=$2 code=$3 log=$RUN_DIRECTORY/$1.log finished passed failed skipped before=$FAILED
  mkdir -p out/logs
  cp "$log" out/logs/
  sed -i -E 's/^kernel [0-9]+: //' "$log"
  sed -nE 's/^  \(([0-9.]+) s\) (.*)$/\1 s  \2/p' "$log" >> "$RUN_DIRECTORY/tests"
  sed -n '/^SKIPPED /p' "$log" >> "$RUN_DIRECTORY/skipped"
  mapfile -t -O ${#FAILURES[@]} FAILURES < <(sed -n 's/^failed: //p' "$log" | cut -c-6000)
  read -r finished passed failed skipped < <(awk '
    /^[0-9]+ passed, [0-9]+ failed, [0-9]+ skipped$/ { n++; p += $1; f += $3; s += $5 }
    END { print n + 0, p + 0, f + 0, s + 0 }' "$log")
  PASSED=$((PASSED + passed)) FAILED=$((FAILED + failed)) SKIPPED=$((SKIPPED + skipped))
  report "$phase: $passed passed, $failed failed, $skipped skipped in $(< "$RUN_DIRECTORY/$phase.seconds") s"
  if ((finished < programs)); then
    record_failure "$phase: a test program exited with code $code before reporting its results"
  elif ((passed + failed == 0)); then
    record_failure "$phase: no tests ran"
  elif ((code != 0 && failed == 0)); then
    record_failure "$phase: a test program reported no failures but exited with code $code"
  fi
  ((FAILED == before)) || print_failure_log "$phase"
}

# single_test COMMAND...: reports the command's exit code as the result of one test.
single_test() {
  local log
  log=$(mktemp -p "$RUN_DIRECTORY")
  if "$@" 2>&1 | tee "$log"; then
    echo "1 passed, 0 failed, 0 skipped"
  else
    echo "failed: $*$(tail -n 30 "$log" | sed 's/^/\t| /' | tr -d '\n')"
    echo "0 passed, 1 failed, 0 skipped"
  fi
}

print_summary() {
  local skip
  cat "$RUN_DIRECTORY/skipped"
  if [ -n "$SKIPS_FAIL" ]; then
    while read -r skip; do
      record_failure "${skip#SKIPPED } (a skip is a failure in this tier)"
    done < <(grep -vE "$UNSUPPORTED" "$RUN_DIRECTORY/skipped")
  fi
  mkdir -p out/logs
  sort -rn "$RUN_DIRECTORY/tests" > out/logs/slowest.txt
  ((${#FAILURES[@]} == 0)) || printf 'failed: %s\n' "${FAILURES[@]}" | sed 's/\t| /\n    /g'
  say "Total: $((SECONDS / 60)) min $((SECONDS % 60)) s; machine CPU time: $(($(machine_cpu_seconds) - CPU_AT_START)) s"
  if ((${#FAILURES[@]} > 0)); then
    say "Failed tests:"
    printf '  %s\n' "${FAILURES[@]}" | sed 's/\t| .*//' | cut -c-500
  fi
  say "$PASSED passed, $FAILED failed, $SKIPPED skipped"
  ((FAILED == 0))
}
