# Sourced by tests/run. Assigns the phases to tiers, and decides which of them run concurrently.
# shellcheck shell=bash

# Each phase names the native build in out/bin that it needs: none, with fault injection, or as it is shipped.
CI_PHASES=({format,lint,analyzers,cluster,web,sample}:none
  {binaries,install,missing-modules,control,oracle,kubernetes,agents,profiles,lab,e2e,upgrade}:faults)
NIGHTLY_PHASES=({lint-selftest,audit-selftest,unit-slow,unit-seeds,guards}:none
  {native,lab-slow,profiles-slow,upgrade-slow,kubernetes-slow,control-seeds,traffic-seeds,mutations,runtimes}:faults
  oracle-seeds:faults)
RELEASE_PHASES=(release:none
  {docker-20,nat,load-soak,sample-cluster}:faults
  {docker-long,package,power-cut,compose,stacks,upgrade-compose,image,daemonset,services,arm64}:shipped)

ROOT_SUITES=(install lab nat e2e upgrade kubernetes runtimes control traffic oracle mutations guards)

# select_tier TIER: sets PHASES, ordered so that each build is compiled once, and SUITES, whose packages they need.
select_tier() {
  local all=() build entry
  SUITES=(format lint cluster web sample native install control oracle kubernetes lab e2e upgrade)
  case $1 in
    default) SUITES=(unit smoke) ;;
    quick) SUITES=(format lint unit cluster web) ;;
    ci) all=("${CI_PHASES[@]}") ;;
    nightly) all=("${NIGHTLY_PHASES[@]}") SUITES+=(runtimes) ;;
    full) all=({unit,smoke}:none "${CI_PHASES[@]}" "${NIGHTLY_PHASES[@]}" "${RELEASE_PHASES[@]}") SUITES+=(nat runtimes) ;;
  esac
  PHASES=()
  for build in none faults shipped; do
    for entry in "${all[@]}"; do [ "${entry#*:}" != $build ] || PHASES+=("$entry"); done
  done
}

# selected SUITE...: succeeds if this run includes any of the suites.
selected() {
  local suite
  for suite; do [[ " ${SUITES[*]} " != *" $suite "* ]] || return 0; done
  return 1
}

# run_tier [PHASE... | --status]
# shellcheck disable=SC2034 # the other files of the harness read these variables
run_tier() {
  local name names=()
  select_tier "$MODE"
  ARGUMENTS=()
  case $MODE in
    ci) SKIPS_FAIL=1 RESULTS=$RUN_DIRECTORY/results ;;
    nightly | full)
      ARGUMENTS=(--full) RESULTS=out/results/$(describe_source)
      [ "$*" != --status ] || { print_status; exit; } ;;
  esac
  for name; do
    [ "$name" != traffic ] || name=traffic-seeds
    names+=("$name")
  done
  set -- "${names[@]}"
  check_phase_names "$@"
  need_dotnet
  if selected "${ROOT_SUITES[@]}"; then
    need_root "'tests/run $MODE'"
    # Some tests change system files, so they run only in a lab kernel.
    export IPVLAND_LAB=uml
  fi
  start_progress
  case $MODE:$# in
    default:0 | quick:0 | ci:0) "run_$MODE" ;;
    *) ! build_and_install || run_phases "$@" ;;
  esac
}

run_single_suite() {
  SUITES=("$MODE")
  need_dotnet
  ! selected "${ROOT_SUITES[@]}" || need_root "This test run"
  build_and_install || return 0
  ! selected native "${ROOT_SUITES[@]}" || selected guards || run_step native-build build_faults || return 0
  "phase_$MODE" "$@"
}

build_and_install() {
  start_job build build_managed
  run_step packages install_packages && wait_for_step build
}

run_default() {
  start_job build build_managed
  start_job smoke-setup prepare_smoke
  wait_for_step build || return 0
  if ! can_run_smoke; then
    phase_unit
  elif [ ${#CPUS[@]} = 1 ]; then
    phase_unit
    run_smoke
  else
    # The unit tests use every CPU that they get, so keep them off the one that runs three daemons.
    start_job unit taskset -c "$(IFS=,; echo "${CPUS[*]:1}")" dotnet "$UNIT_PROGRAM"
    run_smoke
    allow_all_cpus unit
    collect_suite unit
  fi
}

# allow_all_cpus PHASE: its processes and threads may end meanwhile.
allow_all_cpus() {
  ! has_ended "$1" || return 0
  pgrep -g "${JOBS[$1]}" | xargs -rn 1 taskset --all-tasks -cp "$(IFS=,; echo "${CPUS[*]}")" > /dev/null 2>&1 || true
}

run_quick() {
  build_and_install || return 0
  start_job format single_test check_format
  start_job lint single_test check_scripts_and_site
  collect_suite format lint
  phase_unit
  phase_cluster
  phase_web
}

# Runs everything that compiles, and no test of the daemon's timing. The daemon's compilation takes longest and mostly
# uses one CPU. Only the web tests have precedence over it.
compile_for_ci() {
  start_job analyzers single_test check_with_analyzers
  run_step packages install_packages || return
  start_job test-systems at_niceness 19 prepare_test_systems
  collect_suite analyzers
  ((FAILED == 0)) || return
  start_job native-build at_niceness 10 build_faults
  start_job format at_niceness 10 single_test check_format
  start_job lint at_niceness 10 single_test check_scripts_and_site
  collect_suite format lint
  phase_web
  wait_for_step native-build || return
  phase_binaries
  start_job sample single_test tests/sample/run --built # after the native build, which rewrites the files that it packs
  # shellcheck disable=SC2119 # test names do not select its scenarios
  phase_install
  collect_suite sample
  wait_for_step test-systems
}

# Pairs the phases that need about one CPU each. The cluster and lab suites use two.
run_ci() {
  local other=${LAB_CPUS[-1]}
  compile_for_ci || return 0
  phase_cluster
  phase_missing-modules
  start_job e2e single_test taskset -c "$other" "${E2E[@]}"
  start_job upgrade taskset -c "$other" tests/upgrade/run --built
  phase_control
  collect_suite e2e upgrade
  ! can_run_kubernetes kubernetes || start_job kubernetes taskset -c "$other" tests/kubernetes/run --built
  phase_agents
  phase_profiles
  [ -z "${JOBS[kubernetes]:-}" ] || collect_suite kubernetes
  # shellcheck disable=SC2119 # it has default seeds
  phase_oracle
  phase_lab
  lab_kernel_has_nat || phase_nat
}

# print_jobs TIER: the jobs of ci include the first tier.
print_jobs() {
  local jobs list
  select_tier "$1"
  jobs=("${PHASES[@]%:*}")
  jobs=("${jobs[@]/#/$1 }")
  [ "$1" != ci ] || jobs=(default "${jobs[@]}")
  printf -v list '"%s",' "${jobs[@]}"
  echo "[${list%,}]"
}

# pack_builds TIER
pack_builds() {
  local build
  select_tier "$1"
  for build in faults shipped; do [[ ${PHASES[*]} != *:$build* ]] || pack_build $build; done
}
