# Sourced by tests/run. Builds the programs and systems that the selected suites need.
# shellcheck shell=bash

# Compilers and tests are short-lived and spend much of their CPU time in the JIT. Skip its profiling tier and its
# page remapping. Native programs have no JIT and are not affected.
export DOTNET_TieredPGO=0 DOTNET_EnableWriteXorExecute=0

# Analyzers triple the compilation time, so tiers run them as a phase of their own.
build_managed() {
  local project=IpvlanActors.sln
  case $MODE in
    default | smoke) project=tests/default.slnf ;;
    quick | ci | nightly | full) ;;
    unit | cluster) project=tests/unit ;;
    web) project=tests/web ;;
    lab | nat | control | traffic | mutations | guards) project=tests/lab ;;
    *) return 0 ;;
  esac
  DOTNET_gcConcurrent=0 quietly "Failed to build $project" \
    dotnet build "$project" -c Release -v quiet -p:RunAnalyzers=false
}

check_with_analyzers() { DOTNET_gcConcurrent=0 dotnet build IpvlanActors.sln -c Release -v quiet; }

build_faults() { if [ -n "${IPVLAND_BUILDS:-}" ]; then unpack_build faults; else host/build --faults; fi; }
build_shipped() { if [ -n "${IPVLAND_BUILDS:-}" ]; then unpack_build shipped; else host/build; fi; }

# pack_build BUILD: the archive is named after the source, so that no other commit is tested with it.
pack_build() {
  IPVLAND_BUILDS="" "build_$1"
  mkdir -p out/builds
  tar -cf "out/builds/$1-$(describe_source).tar" -C out bin
}

# unpack_build BUILD
unpack_build() {
  local archive
  archive=$IPVLAND_BUILDS/$1-$(describe_source).tar
  [ -f "$archive" ] || fail "IPVLAND_BUILDS: $archive not found. Run 'tests/run pack' at this commit."
  rm -rf out/bin
  mkdir -p out
  tar -xf "$archive" -C out
}

# prepare_lab: installs the Docker programs and, unless the tests use the running kernel, the lab kernel.
prepare_lab() {
  need_docker_programs
  uses_lab_kernels || return 0
  need_lab_kernel
  (quietly "Failed to build the lab kernel's NAT modules" tests/lab/uml/install.sh --nat) || true
}

prepare_test_systems() {
  prepare_lab
  ! command -v micromamba > /dev/null || need_kubernetes
  tests/upgrade/previous > /dev/null
}
