# Sourced by tests/run. Runs the tests in tests/lab, on the running kernel or in lab kernels.
# shellcheck shell=bash

LAB_PROGRAM=tests/lab/bin/Release/net11.0/IpvlanActors.Tests.Lab.dll
# Docker's container names need act_pedit and act_csum. Bandwidth limits need sch_tbf and act_police.
# Tunnels over IPv6 need cls_bpf, and packet loss needs nft_numgen.
# shellcheck disable=SC2153 # defined in host/setup.sh
LAB_MODULES="$TUNNEL_MODULES $NAT_MODULES $ENCRYPTION_MODULES act_pedit act_csum sch_tbf act_police cls_bpf nft_numgen"
# The policy filters of many containers share groups through this one.
LAB_MODULES+=" xt_bpf"
# The rules of ufw and firewalld need these.
LAB_MODULES+=" nft_limit nft_log nf_log_syslog xt_limit xt_LOG xt_hl ip6t_rt ipt_REJECT ip6t_REJECT udp_diag"
# br_netfilter changes every bridge of its kernel, so only the tests of host profiles load it.
PROFILE_MODULES="br_netfilter bonding act_ct"
# Managed programs find .NET through this variable, if it is not in a standard place.
DOTNET_ROOT=${DOTNET_ROOT:-$(dirname "$(readlink -f "$(command -v dotnet || echo .)")")}
export DOTNET_ROOT
SYSTEM_PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:$PATH
LAB_PATH=$DOCKER_PROGRAMS:$SYSTEM_PATH
mapfile -t CPUS < <(taskset -cp $$ | sed 's/.*: //' | tr ',' '\n' |
  awk -F- '{ for (i = $1; i <= ($2 == "" ? $1 : $2); i++) print i }')
# Lab tests mostly wait, so two kernels share each CPU. At most two CPUs are used, to limit memory use.
LAB_CPUS=("${CPUS[@]:0:2}")

uses_lab_kernels() { [ "${IPVLAND_LAB:-}" = uml ] || ! kernel_has_ipvlan; }

# wait_for_all PID...: fails if any of the processes fails.
wait_for_all() {
  local pid code=0
  for pid; do wait "$pid" || code=$?; done
  return $code
}

# boot_lab_kernels COUNT LOGS [ARGUMENT...]: the kernels divide the test classes among themselves.
boot_lab_kernels() {
  local count=$1 logs=$2 number name pids=() environment=(-e "IPVLAND_LAB_RESULTS=$2" -e "PATH=$LAB_PATH")
  for name in IPVLAND_{SEED,HOSTS,SCHEDULE,MINUTES,WITHOUT,SHRINK,BIN,OLD_BIN} DOTNET_ROOT; do
    [ -z "${!name:-}" ] || environment+=(-e "$name=${!name}")
  done
  say "Starting lab kernels: $count"
  mkdir "$logs/taken"
  for ((number = 0; number < count; number++)); do
    {
      "$LAB_KERNEL" -c "${LAB_CPUS[number % ${#LAB_CPUS[@]}]}" -t "${IPVLAND_LAB_SECONDS:-7200}" -m 3072M \
        -M "$LAB_MODULES" -b "$logs" "${environment[@]}" -- dotnet $LAB_PROGRAM --shared "$logs/taken" "${@:3}" 2>&1 |
        sed -u "s/^/kernel $number: /"
    } &
    pids+=($!)
  done
  wait_for_all "${pids[@]}"
}

# run_lab PHASE [ARGUMENT...]: saves the daemons' logs in out/PHASE.
run_lab() {
  (prepare_lab) > "$RUN_DIRECTORY/$1.log" 2>&1 ||
    { record_failure "$1: the lab could not be prepared: $(tail -n 20 "$RUN_DIRECTORY/$1.log")"; return; }
  run_prepared_lab "$@"
  ! grep -q ': dockerd not found' "$RUN_DIRECTORY/$1.log" ||
    record_failure "$1: the Docker tests were skipped, although dockerd is installed in $DOCKER_PROGRAMS"
}

run_prepared_lab() {
  local logs=$PWD/out/$1 kernels=${IPVLAND_LAB_KERNELS:-$((2 * ${#LAB_CPUS[@]}))}
  rm -rf "$logs"
  mkdir -p "$logs"
  if uses_lab_kernels; then
    run_suite "$1" "$kernels" boot_lab_kernels "$kernels" "$logs" "${@:2}"
  else
    run_suite "$1" 1 env IPVLAND_LAB_RESULTS="$logs" PATH="$LAB_PATH" dotnet $LAB_PROGRAM "${@:2}"
  fi
}

# run_nat [NAME...]: runs the tests that need nftables under QEMU, in Debian's unmodified kernel.
run_nat() {
  local logs=$PWD/out/nat
  # The real ufw and firewalld would take ten minutes there, and the tests of host profiles need br_netfilter.
  [ $# != 0 ] || set -- --without Advice_for_ufw --without Advice_for_firewalld \
    --without HostProfileTests --without BridgeParentTests \
    Lab.Nat. Lab.Isolation. DnsCaptureTests PolicyTests.Closed_network EncryptionTests.No_plaintext
  rm -rf "$logs"
  mkdir -p "$logs"
  need_docker_programs
  run_suite nat 1 tests/lab/vm/vmlab.sh -t "${IPVLAND_LAB_SECONDS:-7200}" -b "$logs" -e "IPVLAND_LAB_RESULTS=$logs" \
    -e "PATH=$LAB_PATH" -- dotnet $LAB_PROGRAM "$@"
}

# run_on_this_kernel PHASE [ARGUMENT...]: runs lab tests that need no ipvlan, and saves the daemons' logs in out/PHASE.
# Their mounts and namespaces end with them, even if they are killed.
run_on_this_kernel() {
  rm -rf "out/$1"
  mkdir -p "out/$1" /run/netns
  run_suite "$1" 1 unshare --mount sh -ec 'mount -t tmpfs tmpfs /run/netns; exec "$@"' sh \
    env IPVLAND_LAB_RESULTS="$PWD/out/$1" PATH="$SYSTEM_PATH" dotnet $LAB_PROGRAM "${@:2}"
}

# run_control PHASE MINUTES: an empty duration selects the short run, which has fixed schedules and a fixed seed.
run_control() {
  local fixed=(--parallel 3 MutationTests.Power_loss HalfFailures.)
  [ -z "$2${IPVLAND_SCHEDULE:-}${IPVLAND_SEED:-}" ] || fixed=()
  IPVLAND_MINUTES=$2 run_on_this_kernel "$1" "${fixed[@]}" GeneratedTests.Control_plane
}

# run_traffic PHASE MINUTES: the time limit includes an extra hour, for the last schedule and for shrinking.
run_traffic() {
  local old=""
  [ -z "$2" ] || old=$(tests/upgrade/previous)
  IPVLAND_MINUTES=$2 IPVLAND_OLD_BIN=$old IPVLAND_LAB_SECONDS=$((${2:-0} * 60 + 3600)) IPVLAND_LAB_KERNELS=1 \
    LAB_MODULES="$LAB_MODULES $PROFILE_MODULES" run_lab "$1" GeneratedTests.Selected_traffic
}

# run_guards [GUARD...]
run_guards() {
  local guard tests=()
  for guard; do tests+=("without_the_guard(guard: \"$guard\""); done
  [ $# != 0 ] || tests=(MutationTests.{History_is_not,Guard_schedules})
  run_step guards-build tests/faults/unguarded || return 0
  IPVLAND_BIN=$PWD/out/unguarded/bin run_on_this_kernel guards "${tests[@]}"
}
