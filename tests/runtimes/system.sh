# Sourced after host/setup.sh by tests that boot Debian 13 with container runtimes.
# shellcheck shell=bash

RUNTIMES_ROOT=${XDG_CACHE_HOME:-$HOME/.cache}/ipvland/runtimes
DOCKER_PROGRAMS=${RUNTIMES_ROOT%/*}/docker

build_runtimes_root() {
  rm -rf --one-file-system "$RUNTIMES_ROOT" "$RUNTIMES_ROOT.packages"
  # The mount namespace keeps an interrupted installation from leaving mounts in the cache.
  unshare --mount mmdebstrap --variant=essential --include="$(paste -sd , tests/runtimes/packages)" \
    --aptopt='APT::Sandbox::User "root"' --dpkgopt=force-unsafe-io \
    --dpkgopt='path-exclude=/usr/share/locale/*' trixie "$RUNTIMES_ROOT" &&
    tr -d - < /proc/sys/kernel/random/uuid > "$RUNTIMES_ROOT/etc/machine-id" &&
    cp tests/runtimes/packages "$RUNTIMES_ROOT.packages"
}

# Creates the cached root file system, or re-creates it if the package list has changed.
need_runtimes_root() {
  need_packages mmdebstrap:mmdebstrap
  mkdir -p "${RUNTIMES_ROOT%/*}"
  {
    flock 9
    cmp -s tests/runtimes/packages "$RUNTIMES_ROOT.packages" ||
      doing "Installing Debian 13 with all runtimes" "The installation failed" build_runtimes_root
  } 9> "$RUNTIMES_ROOT.lock"
}

# Links that system's Docker programs into DOCKER_PROGRAMS, where they run without booting it. Only runc needs the
# system's C library.
need_docker_programs() {
  local runc=$DOCKER_PROGRAMS/runc libraries
  need_runtimes_root
  need_packages patchelf:patchelf
  [ ! "$runc" -nt "$RUNTIMES_ROOT.packages" ] || return 0
  mkdir -p "$DOCKER_PROGRAMS"
  ln -sf -t "$DOCKER_PROGRAMS" "$RUNTIMES_ROOT"/usr/{sbin/{dockerd,docker-proxy},libexec/docker/cli-plugins/docker-compose} \
    "$RUNTIMES_ROOT"/usr/bin/{docker,containerd,containerd-shim-runc-v2}
  libraries=("$RUNTIMES_ROOT"/usr/lib/*-linux-gnu)
  patchelf --set-interpreter "${libraries[0]}"/ld-linux-*.so.? --force-rpath --set-rpath "${libraries[0]}" \
    --output "$runc.$$" "$RUNTIMES_ROOT/usr/sbin/runc"
  chmod +x "$runc.$$"
  mv "$runc.$$" "$runc"
}
