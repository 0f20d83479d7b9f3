# Sourced by tests/run. In a tier, prints one line for each finished phase, and names the running phases if it has been
# silent for almost a minute.
# shellcheck shell=bash

PROGRESS_SECONDS=55

is_tier() { [ -n "${PROGRESS_JOB:-}" ]; }

# report TEXT
report() {
  printf '[%2d:%02d] %s\n' $((SECONDS / 60)) $((SECONDS % 60)) "$1"
  touch "$RUN_DIRECTORY/reported"
}

start_progress() {
  report "Starting the $MODE tier. Each phase's output is saved in out/logs."
  watch_progress &
  PROGRESS_JOB=$!
}

# Ends when the run's directory is deleted.
watch_progress() {
  local last running
  while last=$(stat -c %Y "$RUN_DIRECTORY/reported" 2> /dev/null); do
    if ((EPOCHSECONDS - last >= PROGRESS_SECONDS)); then
      running=$(find "$RUN_DIRECTORY" -name '*.running' -printf '%f\n' | sed 's/\.running$//' | sort | paste -sd ' ')
      report "running: ${running// /, }"
    fi
    sleep 1 > /dev/null 2>&1
  done
}
