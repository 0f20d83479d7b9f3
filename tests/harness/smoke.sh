# Sourced by tests/run. Runs the smoke suite with the managed programs of the build, if this machine allows it.
# shellcheck shell=bash

SMOKE_PACKAGES=(iproute2:ip iputils-ping:ping procps:ps util-linux:nsenter)
SMOKE_OPTIONAL_PACKAGES=(dnsmasq-base:/usr/sbin/dnsmasq busybox-static:/usr/bin/busybox mmdebstrap:mmdebstrap
  patchelf:patchelf "${NAT_PACKAGES[@]}")

# Fails, with the reason in its last line, if the suite cannot run. A scenario that lacks a program skips itself.
prepare_smoke() {
  PATH=$SYSTEM_PATH
  without_services need_packages "${SMOKE_PACKAGES[@]}" "${SMOKE_OPTIONAL_PACKAGES[@]}" ||
    without_services need_packages "${SMOKE_PACKAGES[@]}" || return
  [ "$(id -u)" != 0 ] || (need_docker_programs) || true
  uses_lab_kernels || return 0
  need_lab_kernel || return
  "$LAB_KERNEL" -t 120 -- ip link add d0 type dummy ||
    fail "The lab kernel did not start. To see why, run '$LAB_KERNEL -v -- true'."
  tests/lab/uml/install.sh --nat || true
}

# Waits for the job smoke-setup, and records the skip if it failed.
can_run_smoke() {
  wait_for_job smoke-setup || { skip_suite smoke "$(tail -n 1 "$RUN_DIRECTORY/smoke-setup.log")"; false; }
}

# link_managed_programs DIRECTORY: arranges the programs as host/build does.
link_managed_programs() {
  local output=bin/Release/net11.0
  mkdir -p "$1/cni"
  ln -sf -t "$1" "$PWD/host/daemon/$output/ipvland" "$PWD/host/ctl/$output/ipvlanctl"
  ln -sf "$PWD/host/cni/$output/ipvland-cni" "$1/cni/ipvland"
}

# run_smoke [NAME...]
run_smoke() {
  local programs=$PWD/out/smoke-bin
  [ $# != 0 ] || set -- SmokeTests.
  link_managed_programs "$programs"
  IPVLAND_BIN=$programs IPVLAND_LAB_KERNELS=1 IPVLAND_LAB_SECONDS=${IPVLAND_LAB_SECONDS:-3600} run_prepared_lab smoke "$@"
}

phase_smoke() {
  start_job smoke-setup prepare_smoke
  if can_run_smoke; then run_smoke "${@/#/SmokeTests.}"; else record_failure "smoke: no tests ran"; fi
}
