#!/bin/bash
# Installs the User-Mode Linux kernel of Debian's next release, with its modules and C library, into the cache, and links
# out/uml to it. That kernel starts a process three times as fast as Debian 12's. Without it, umlab.sh uses the installed
# package user-mode-linux. Requires apt and patchelf, but not root.
#
#   install.sh [--nat]
#       --nat   also build the NAT modules (see add-nat), which takes about 90 CPU seconds once
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/../../.."

SUITE=${UMLAB_SUITE:-forky}
CACHE=${XDG_CACHE_HOME:-$HOME/.cache}/ipvland/uml-$SUITE
mkdir -p "${CACHE%/*}" out
exec 9> "$CACHE.lock"
flock 9
[ "$(readlink out/uml)" = "$CACHE" ] || { rm -rf out/uml && ln -s "$CACHE" out/uml; }

has_kernel() { "$CACHE/linux.uml" --version > /dev/null 2>&1; }
needs_nat() { [ "${1:-}" = --nat ] && ! cmp -s tests/lab/uml/add-nat "$CACHE/add-nat"; }
! has_kernel || needs_nat "$@" || exit 0

WORK=$(mktemp -d)
trap 'rm -rf "$WORK"' EXIT
mkdir -p "$WORK"/{state/lists/partial,cache/archives/partial,files}

# apt with lists of its own, so that nothing of the machine's changes, and the signatures are checked all the same
MIRROR=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' | grep -v security | sed -n 1p)
KEYS=/usr/share/keyrings/debian-archive-keyring.gpg
echo "deb [signed-by=$KEYS] ${MIRROR:-http://deb.debian.org/debian/} $SUITE main" > "$WORK/sources.list"
APT=(apt-get -qq -o Dir::State="$WORK/state" -o Dir::State::status=/dev/null -o Dir::Cache="$WORK/cache"
  -o Dir::Etc::SourceList="$WORK/sources.list" -o Dir::Etc::SourceParts=/dev/null -o Dir::Etc::PreferencesParts=/dev/null
  -o Acquire::Languages=none -o APT::Sandbox::User=)
"${APT[@]}" update

if ! has_kernel; then
  (cd "$WORK/files" && "${APT[@]}" download user-mode-linux libc6)
  for package in "$WORK"/files/*.deb; do dpkg-deb -x "$package" "$WORK/root"; done
  mkdir "$WORK/uml"
  mv "$WORK/root/usr/lib/uml/modules"/* "$WORK/uml/modules"
  mv "$WORK/root/usr/lib/x86_64-linux-gnu" "$WORK/uml/lib"
  patchelf --set-interpreter "$CACHE/lib/ld-linux-x86-64.so.2" --set-rpath "$CACHE/lib" \
    --output "$WORK/uml/linux.uml" "$WORK/root/usr/bin/linux.uml"
  chmod +x "$WORK/uml/linux.uml"
  rm -rf "$CACHE"
  mv "$WORK/uml" "$CACHE"
fi

if needs_nat "$@"; then
  SOURCE=linux-source-$("$CACHE/linux.uml" --version | cut -d . -f 1,2)
  (cd "$WORK" && "${APT[@]}" download "$SOURCE")
  tests/lab/uml/add-nat "$CACHE" "$WORK/$SOURCE"_*.deb
  cp tests/lab/uml/add-nat "$CACHE/"
fi
