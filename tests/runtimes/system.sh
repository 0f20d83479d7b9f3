# Sourced after host/setup.sh by tests that boot Debian 13 with container runtimes.
# shellcheck shell=bash

RUNTIMES_ROOT=${XDG_CACHE_HOME:-$HOME/.cache}/ipvland/runtimes

build_runtimes_root() {
  local packages
  mapfile -t packages < tests/runtimes/packages
  if [ ! -e "$RUNTIMES_ROOT.packages" ]; then
    rm -rf "$RUNTIMES_ROOT"
    mkdir -p "$RUNTIMES_ROOT"
    debootstrap --variant=minbase trixie "$RUNTIMES_ROOT" || return
    printf '#!/bin/sh\nexit 101\n' > "$RUNTIMES_ROOT/usr/sbin/policy-rc.d" # packages must not start services here
    chmod +x "$RUNTIMES_ROOT/usr/sbin/policy-rc.d"
  fi
  chroot "$RUNTIMES_ROOT" apt-get -qq update &&
    chroot "$RUNTIMES_ROOT" apt-get -qq install -y --no-install-recommends "${packages[@]}" &&
    chroot "$RUNTIMES_ROOT" apt-get clean &&
    cp tests/runtimes/packages "$RUNTIMES_ROOT.packages"
}

# Creates the cached root file system, or updates it if the package list has changed.
need_runtimes_root() {
  need_packages debootstrap:debootstrap
  cmp -s tests/runtimes/packages "$RUNTIMES_ROOT.packages" ||
    doing "Installing Debian 13 with all runtimes" "The installation failed" build_runtimes_root
}
