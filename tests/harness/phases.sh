# Sourced by tests/run. Defines the phases of a test run: phase_NAME runs one, and adds its results to the totals.
# shellcheck shell=bash disable=SC2153 # lab.sh defines LAB_PROGRAM

GENERATED_MINUTES=5
ORACLE_SEEDS=1-5
UNIT_PROGRAM=tests/unit/bin/Release/net11.0/IpvlanActors.Tests.Unit.dll
WEB_PROGRAM=tests/web/bin/Release/net11.0/IpvlanActors.Tests.Web.dll

check_format() {
  quietly "Failed to install CSharpier" dotnet tool restore
  dotnet csharpier check . || fail "Run 'dotnet csharpier format .' and commit the changes."
}

# The can_* functions succeed if this machine can run PHASE. Otherwise they record that it was skipped.
can_emulate() {
  [ "$(uname -m)" = x86_64 ] || { skip_suite "$1" "needs an x86-64 machine for the emulated kernel"; false; }
}

can_create_links() {
  kernel_has_ipvlan ||
    unshare --net sh -c 'ip link add v0 type veth peer name v1 && ip link add link v0 name m0 type macvlan' 2> /dev/null ||
    { skip_suite "$1" "needs a kernel with ipvlan or macvlan"; false; }
}

can_fail_hosts() {
  can_create_links "$1" || return
  { [ -e /dev/loop-control ] && unshare --net /usr/sbin/nft add table netdev probe 2> /dev/null; } ||
    { skip_suite "$1" "needs a kernel with loop devices and the netdev family of nftables"; false; }
}

can_run_docker() {
  can_create_links "$1" || return
  unshare --net sh -c 'ip link add br0 type bridge && /usr/sbin/ip6tables -t nat -A POSTROUTING -j MASQUERADE' \
    2> /dev/null || { skip_suite "$1" "needs a kernel with bridges and NAT"; false; }
}

can_mount_overlay() {
  # shellcheck disable=SC2016 # the inner shell expands it
  unshare --mount sh -ec 'mount -t tmpfs tmpfs "$0"; cd "$0"; mkdir upper work root
    mount -t overlay overlay -o lowerdir=/,upperdir=upper,workdir=work root' "$RUN_DIRECTORY" 2> /dev/null ||
    { skip_suite "$1" "needs a kernel that can use the root file system in an overlay"; false; }
}

can_run_kubernetes() {
  has_kubernetes || command -v micromamba > /dev/null ||
    { skip_suite "$1" "install micromamba, or set KUBERNETES to a directory with the Kubernetes binaries"; false; }
}

phase_format() { run_suite format 1 single_test check_format; }
check_scripts_and_site() { tests/lint/run && git apply --check tests/faults/guards.patch && host/site/build; }
phase_lint() { run_suite lint 1 single_test check_scripts_and_site; }
phase_lint-selftest() { run_suite lint-selftest 1 single_test tests/lint/selftest; }
phase_audit-selftest() { run_suite audit-selftest 1 single_test tests/lint/audit-selftest; }
phase_analyzers() { run_suite analyzers 1 single_test check_with_analyzers; }
phase_unit() { run_suite unit 1 dotnet $UNIT_PROGRAM "$@"; }
phase_unit-slow() { run_suite unit-slow 1 dotnet $UNIT_PROGRAM --slow --parallel 6; }
phase_web() { run_suite web 1 dotnet $WEB_PROGRAM "$@"; }
phase_lab-slow() { run_lab lab-slow --slow --without Enrolment.AgentTests; }
phase_nat() { ! can_emulate nat || run_nat "$@"; }
phase_e2e() { run_suite e2e 1 single_test "${E2E[@]}"; }
phase_upgrade() { run_suite upgrade 1 tests/upgrade/run --built "$@"; }
phase_upgrade-slow() { run_suite upgrade-slow 1 tests/upgrade/run --built --full; }
phase_upgrade-compose() { run_suite upgrade-compose 1 tests/upgrade/run --built compose; }
phase_runtimes() { run_suite runtimes 1 tests/runtimes/run --built "$@"; }
phase_control() { ! can_fail_hosts control || run_control control "${1:-}"; }
phase_control-seeds() { ! can_fail_hosts control-seeds || run_control control-seeds $GENERATED_MINUTES; }
phase_traffic() { run_traffic traffic "${1:-}"; }
phase_traffic-seeds() { run_traffic traffic-seeds $GENERATED_MINUTES; }
phase_guards() { ! can_fail_hosts guards || run_guards "$@"; }
phase_install() { ! can_mount_overlay install || run_suite install 1 tests/package/install "$@"; }
phase_release() { run_suite release 1 single_test tests/package/release; }
phase_package() { run_suite package 1 single_test tests/package/run --built; }
phase_power-cut() { run_suite power-cut 1 single_test tests/package/hosts --built tests/package/power-cut; }
phase_image() { run_suite image 1 single_test tests/package/image --built; }
phase_arm64() { run_suite arm64 1 tests/package/arm64; }

E2E=(tests/package/hosts --built tests/package/recovery)

# These tests mostly wait, so more of them run concurrently than a small machine has CPUs.
phase_cluster() { run_suite cluster 1 dotnet $UNIT_PROGRAM --ci --parallel 6 "$@"; }

# Repeats the unit tests with generated values that differ every day.
phase_unit-seeds() {
  local seed=${IPVLAND_SEED:-$((EPOCHSECONDS / 86400 % 20000 * 100000))}
  report "unit-seeds: IPVLAND_SEED=$seed"
  run_suite unit-seeds 1 env IPVLAND_SEED="$seed" dotnet $UNIT_PROGRAM
}

# Nine daemons need a whole CPU. With a third of one, they miss their own deadlines.
phase_agents() { IPVLAND_LAB_KERNELS=1 run_lab agents Enrolment.AgentTests; }

phase_profiles() {
  LAB_MODULES+=" $PROFILE_MODULES" IPVLAND_LAB_KERNELS=1 \
    run_lab profiles BridgeParentTests BridgePolicyTests Readme_works_on_a_virt
}

phase_profiles-slow() {
  LAB_MODULES+=" $PROFILE_MODULES" IPVLAND_LAB_KERNELS=1 run_lab profiles-slow HostProfileTests MacvlanBridgeTests
}

# In a tier, the excluded tests have phases of their own.
phase_lab() {
  ! is_tier || set -- --without Enrolment.AgentTests --without Probe_suggests_modprobe
  run_lab lab "$@"
}

# run_oracle PHASE ARGUMENT...
run_oracle() {
  can_run_docker "$1" || return 0
  need_docker_programs
  run_suite "$1" 1 tests/oracle/run --logs "out/$1" "${@:2}"
}

# shellcheck disable=SC2120 # only 'tests/run oracle' passes seeds
phase_oracle() { run_oracle oracle "${@:-$ORACLE_SEEDS}"; }

# Runs the same 100 seeds, and 100 that differ every day.
phase_oracle-seeds() {
  local seed=${IPVLAND_SEED:-$((EPOCHSECONDS / 86400 % 20000 * 100))}
  run_oracle oracle-seeds --selftest 1-100 "$seed-$((seed + 99))"
}

# Only real packets show that a rule is late.
phase_mutations() {
  can_fail_hosts mutations || return 0
  run_on_this_kernel mutations --without MutationTests.Injected_delay MutationTests.Injected
  IPVLAND_LAB_KERNELS=1 run_lab mutations-traffic MutationTests.Injected_delay
}

phase_binaries() {
  run_suite binaries 1 dotnet tests/native/bin/Release/net11.0/IpvlanActors.Tests.Native.dll \
    Shipped_programs_contain_the_patched_runtime Daemon_has_not_grown
}

# A tier has already built the packages' projects.
phase_sample() {
  local built=(--built)
  [ "$MODE" != sample ] || built=()
  run_suite sample 1 single_test tests/sample/run "${built[@]}"
}

phase_sample-cluster() {
  can_create_links sample-cluster || return 0
  { tests/sample/run --built && tests/sample/run --guide; } ||
    { record_failure "sample-cluster: the services were not built"; return; }
  run_on_this_kernel sample-cluster Clients.Sample
}

phase_native() {
  quietly "Failed to build tests/native" dotnet publish tests/native -c Release -r "$RID" -o out/native -v quiet
  run_suite native 1 out/native/IpvlanActors.Tests.Native "$@"
}

# These tests need a kernel that lacks a module, so they are skipped in lab kernels.
phase_missing-modules() {
  if kernel_has_ipvlan; then
    skip_suite missing-modules "needs a kernel that lacks a module"
  else
    run_on_this_kernel missing-modules Probe_suggests_modprobe Example_of_the_run_script
  fi
}

phase_compose() { run_nat_scenario compose; }

phase_stacks() { run_nat_scenario stacks; }

run_nat_scenario() {
  need_lab_kernel
  if tests/lab/uml/install.sh --nat > /dev/null; then
    run_suite "$1" 1 single_test tests/package/hosts --built "tests/package/$1"
  else
    skip_suite "$1" "the lab kernel's NAT modules could not be built"
  fi
}

phase_docker-20() {
  if [[ $(/usr/sbin/dockerd --version 2>&1) = *" 20.10."* ]]; then
    LAB_PATH=/usr/sbin:/usr/bin:$LAB_PATH run_lab docker-20 --without Docker.Long --without DefaultNetworkOptions Docker
  else
    skip_suite docker-20 "Docker 20.10 is available only on Debian 12"
  fi
}

phase_load-soak() {
  ! can_create_links load-soak ||
    run_suite load-soak 1 single_test env IPVLAND_AS_BUILT=1 tests/bench/run soak $GENERATED_MINUTES
}

phase_docker-long() {
  host/docker-plugin/build --built || { record_failure "docker-long: the managed plugin was not built"; return; }
  # The managed plugin writes to /var/lib/ipvland, so keep it off the real machine.
  IPVLAND_LAB=uml run_lab docker-long Docker.Long
}

phase_kubernetes() {
  ! can_run_kubernetes kubernetes || run_suite kubernetes 1 tests/kubernetes/run --built "$@"
}

phase_kubernetes-slow() {
  ! can_run_kubernetes kubernetes-slow || run_suite kubernetes-slow 1 tests/kubernetes/run --built --full
}

phase_daemonset() {
  can_run_kubernetes daemonset || return 0
  run_suite daemonset 1 single_test tests/package/kubernetes --built
  [ -n "${MULTUS:-}" ] || skip_suite multus "set MULTUS to the path of a Multus binary"
}

phase_services() {
  ! { can_run_kubernetes services && can_emulate services; } ||
    run_suite services 1 single_test tests/package/services/run --built
}
