#!/bin/bash
# Runs a command as root in Debian's stock kernel under QEMU's software emulation. See README.md.
#
#   vmlab.sh [-t SECONDS] [-m MEMORY] [-b DIRECTORY] [-e NAME=VALUE]... -- COMMAND [ARGUMENT...]
#
#   -t  time limit. Default: 1800
#   -m  guest memory. Default: 3G
#   -b  a directory whose changes are kept. All other writes are discarded
#   -e  an environment variable for the command
#
# The exit code is the command's, 124 after a timeout, or 125 if the guest did not run the command to its end.
set -euo pipefail
HERE=$(dirname "$(readlink -f "$0")")
# shellcheck source=host/setup.sh
. "$HERE/../../../host/setup.sh"

CACHE=${XDG_CACHE_HOME:-$HOME/.cache}/ipvland/vm-kernel
LIMIT=1800 MEMORY=3G WRITABLE=""
ENVIRONMENT=(DOTNET_EnableWriteXorExecute=0) # the JIT's page remapping is slow under emulation

usage() { sed -n '2,/^set /{/^#/{s/^# \{0,1\}//;p}}' "$0"; }

# Unpacks Debian's current kernel package into the cache without installing it.
fetch_kernel() (
  local package offset
  rm -rf "$CACHE.partial"
  mkdir -p "$CACHE.partial"
  cd "$CACHE.partial"
  package=$(apt-cache depends linux-image-amd64 | sed -n 's/^ *Depends: \(linux-image-.*\)/\1/p')
  [ -n "$package" ] || fail "The package linux-image-amd64 was not found. Run 'apt-get update' on a Debian system."
  say "Downloading $package"
  apt-get -qq download "$package"
  dpkg-deb --fsys-tarfile ./*.deb | tar --extract --exclude={sound,gpu,media,ethernet,wireless}
  rm ./*.deb
  [ ! -d usr/lib/modules ] || ln -s usr/lib lib
  depmod --basedir . "$(basename lib/modules/*)"
  # Decompressing the kernel takes an emulated CPU several seconds, so do it here. xz fails on the trailing data.
  offset=$(LC_ALL=C grep -aboP -m1 '\xfd7zXZ\x00' boot/vmlinuz-* | cut -d: -f1 | head -n 1) || true
  tail -c +$((${offset:-0} + 1)) boot/vmlinuz-* | xz --decompress > kernel 2> /dev/null || true
  [ -s kernel ] || cp boot/vmlinuz-* kernel
  mv "$CACHE.partial" "$CACHE"
)

# build_initrd DIRECTORY COMMAND...: writes DIRECTORY.cpio.
build_initrd() {
  local root=$1 module number=100
  shift
  mkdir -p "$root/modules"
  cp /usr/bin/busybox "$HERE/init" "$root/"
  # The numbers keep the modules in dependency order.
  while read -r module; do
    number=$((number + 1))
    xz --decompress --force --stdout "$module" > "$root/modules/$number.ko"
  done < <(modprobe --dirname "$CACHE" --set-version "$(basename "$CACHE"/lib/modules/*)" --all --show-depends \
    virtio_pci 9pnet_virtio 9p overlay | awk '$1 == "insmod" && !seen[$2]++ { print $2 }')
  printf '%s' "$CACHE/lib/modules" > "$root/modules-path"
  printf '%s' "$WRITABLE" > "$root/writable-path"
  # Every context switch empties the emulator's lookup caches, and batch scheduling causes fewer of them.
  printf 'cd %q && exec chrt --batch 0 env -i PATH=%q HOME=/root LANG=C.UTF-8 VMLAB=1 %s %s\n' \
    "$PWD" "$PATH:/usr/sbin:/sbin" "${ENVIRONMENT[*]@Q}" "${*@Q}" > "$root/command"
  (cd "$root" && find . | busybox cpio -o -H newc 2> /dev/null) > "$root.cpio"
}

while getopts t:m:b:e:h option; do
  case $option in
    t) LIMIT=$OPTARG ;;
    m) MEMORY=$OPTARG ;;
    b) WRITABLE=$(readlink -f "$OPTARG") ;;
    e) ENVIRONMENT+=("$OPTARG") ;;
    h) usage; exit 0 ;;
    *) usage >&2; exit 2 ;;
  esac
done
shift $((OPTIND - 1))
[ $# -gt 0 ] || { usage >&2; exit 2; }
[ "$(uname -m)" = x86_64 ] || fail "vmlab.sh runs this machine's programs in an x86-64 guest, so it requires x86-64."

{
  without_services need_packages qemu-system-x86:qemu-system-x86_64 busybox-static:/usr/bin/busybox kmod:depmod \
    xz-utils:xz nftables:/usr/sbin/nft iptables:/usr/sbin/iptables
  mkdir -p "$(dirname "$CACHE")"
  (flock 9 && { [ -d "$CACHE" ] || fetch_kernel; }) 9> "$CACHE.lock"
} >&2

WORK=$(mktemp -d)
trap 'rm -rf "$WORK"' EXIT
build_initrd "$WORK/initrd" "$@"

SHARES=(-virtfs "local,path=/,mount_tag=host,security_model=none,readonly=on,multidevs=remap")
[ -z "$WRITABLE" ] || SHARES+=(-virtfs "local,path=$WRITABLE,mount_tag=writable,security_model=none")
# These options skip self-tests and hardening, which are slow under emulation, and clock checks that fail under load.
OPTIONS="console=ttyS0 quiet panic=-1 mitigations=off init_on_alloc=0 cryptomgr.notests apparmor=0"
OPTIONS+=" norandmaps no_timer_check tsc=reliable"
timeout --foreground --kill-after 5 "$LIMIT" qemu-system-x86_64 -accel tcg -cpu Nehalem -m "$MEMORY" \
  -nodefaults -nic none -display none -no-reboot -kernel "$CACHE/kernel" -initrd "$WORK/initrd.cpio" \
  -append "$OPTIONS" "${SHARES[@]}" -serial "file:$WORK/console" -serial stdio < /dev/null &
GUEST=$!
trap 'kill $GUEST; wait $GUEST; exit 130' INT TERM HUP
wait $GUEST || [ $? != 124 ] || exit 124

CODE=$(sed -n 's/.*vmlab: exit code \([0-9]*\).*/\1/p' "$WORK/console")
[ -n "$CODE" ] || head -n 30 "$WORK/console" >&2
exit "${CODE:-125}"
