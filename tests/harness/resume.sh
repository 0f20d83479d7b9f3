# Sourced by tests/run. Runs a tier's PHASES one at a time, and records each result in RESULTS, so that an interrupted
# or failed run can be resumed.
# shellcheck shell=bash disable=SC2153 # results.sh defines the totals

# Prints the commit, followed by a checksum of the uncommitted changes if there are any.
describe_source() {
  local commit changes
  commit=$(git rev-parse --short=12 HEAD) || fail "'tests/run $MODE' requires a git checkout."
  changes=$(git diff --binary HEAD && git ls-files -z --others --exclude-standard | xargs -0r sha256sum)
  echo "$commit${changes:+-$(sha256sum <<< "$changes" | cut -c-8)}"
}

# check_phase_names PHASE...
check_phase_names() {
  local name
  for name; do
    [[ " ${PHASES[*]}" = *" $name:"* ]] || fail "tests/run $MODE: unknown phase '$name'. Use: ${PHASES[*]%:*}."
  done
}

# print_status: prints the recorded result of each phase. Fails unless every phase passed or was skipped.
print_status() {
  local phase outcome passed failed skipped seconds code=0
  say "Results in $RESULTS:"
  for phase in "${PHASES[@]%:*}"; do
    if read -r outcome passed failed skipped seconds 2> /dev/null < "$RESULTS/$phase"; then
      printf '  %-16s %-8s %5d s  (%d passed, %d failed, %d skipped)\n' \
        "$phase" "$outcome" "$seconds" "$passed" "$failed" "$skipped"
      [ "$outcome" != failed ] || code=1
    else
      printf '  %-16s not run\n' "$phase"
      code=1
    fi
  done
  return $code
}

# reuse_result PHASE: adds the phase's results to the totals if it has passed before, and fails otherwise.
reuse_result() {
  local outcome passed skipped
  read -r outcome passed _ skipped _ 2> /dev/null < "$RESULTS/$1" && [ "$outcome" = passed ] || return
  report "$1: passed earlier"
  PASSED=$((PASSED + passed)) SKIPPED=$((SKIPPED + skipped))
}

# run_and_record PHASE
run_and_record() {
  local passed=$PASSED failed=$FAILED skipped=$SKIPPED started=$SECONDS outcome=passed
  rm -f "$RESULTS/$1"{,.log}
  "phase_$1"
  passed=$((PASSED - passed)) failed=$((FAILED - failed)) skipped=$((SKIPPED - skipped))
  ((passed > 0)) || outcome=skipped
  ((failed == 0)) || outcome=failed
  [ ! -e "$RUN_DIRECTORY/$1.log" ] || cp "$RUN_DIRECTORY/$1.log" "$RESULTS/$1.log"
  echo "$outcome $passed $failed $skipped $((SECONDS - started))" > "$RESULTS/$1"
}

# run_phases [PHASE...]: runs the named phases, or all that have not passed yet.
run_phases() {
  local entry phase build built=none
  mkdir -p "$RESULTS"
  for entry in "${PHASES[@]}"; do
    phase=${entry%:*} build=${entry#*:}
    if [ $# = 0 ]; then
      ! reuse_result "$phase" || continue
    elif [[ " $* " != *" $phase "* ]]; then
      continue
    fi
    if [ "$build" != "$built" ]; then
      run_step "$build-build" "build_$build" || break
      built=$build
    fi
    run_and_record "$phase"
  done
}
