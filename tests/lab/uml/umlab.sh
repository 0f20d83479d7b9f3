#!/bin/bash
# Runs a command as root in a temporary User-Mode Linux kernel that supports ipvlan, 802.1q, dummy, VRF and more.
# The guest sees the host's files. Its writes are discarded on exit.
#
#   umlab.sh [options] -- COMMAND [ARG...]
#     -t SECS      timeout, default 300; exits with 124 when exceeded
#     -m MEM       guest memory, default 1536M (a sparse file on /dev/shm: allocated on demand)
#     -M "MODS"    modules to load in addition to the defaults, e.g. "ip_tables iptable_nat xt_MASQUERADE"
#     -e VAR=VAL   add to the command's environment (repeatable)
#     -C DIR       working directory in the guest; default: the current directory
#     -b DIR       bind-mount DIR so that writes to it are kept (repeatable)
#     -w           no overlay: root is the host's file system, WRITABLE (dangerous)
#     -T           mount an empty tmpfs on /tmp
#     -n SOCK      connect eth0 to the uml_switch listening on SOCK, to put several guests on one segment
#     -a MAC       MAC address of eth0
#     -c CPU|none  the host CPU to pin to; default: an allowed one, picked at random
#     -K           keep the work directory and print its name
#     -v           show the guest kernel's messages on stderr
#
# The stdout, stderr and exit code of COMMAND are passed through unchanged (128+N for signal N). Exit code 125 means
# that the kernel exited before running it. Set UMLAB_TIMES=1 to print timings. Does not require root on the host.
set -u

HERE=$(cd "$(dirname "$(readlink -f "$0")")" && pwd)

DEFAULT_MODULES="dummy 8021q ipvlan macvlan veth bridge vrf vxlan overlay tun"

# .NET in the lab kernel: page faults and clock reads cost fifty times what they cost natively, so no write-xor-execute
# remapping, no profiling counters, no background collector and no recompilation of hot methods. (Tiered compilation
# stays: without it everything is compiled, which is slower.)
DEFAULT_ENVIRONMENT=(
  PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
  HOME=/root USER=root TERM=dumb LANG=C.UTF-8 UMLAB=1
  DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
  DOTNET_EnableWriteXorExecute=0 DOTNET_TieredPGO=0 DOTNET_gcConcurrent=0 DOTNET_TC_CallCounting=0
)

usage() { sed -n '2,/^set -u/{/^#/{s/^# \{0,1\}//;p}}' "$0"; }

fail() {
  echo "umlab: $*" >&2
  exit 125
}

# ---- options ---------------------------------------------------------------------------------------------------------
LIMIT=300 MEMORY=1536M MODULES="" FOLDER=$PWD WRITABLE=0 KEEP=0 VERBOSE=0 CPU="" TMPFS="" SWITCH="" MAC=""
ENVIRONMENT=() BINDS=()
while [ $# -gt 0 ]; do
  case $1 in
    -t) LIMIT=$2; shift 2 ;;
    -m) MEMORY=$2; shift 2 ;;
    -M) MODULES=$2; shift 2 ;;
    -e) ENVIRONMENT+=("$2"); shift 2 ;;
    -C) FOLDER=$2; shift 2 ;;
    -b) BINDS+=("$2"); shift 2 ;;
    -w) WRITABLE=1; shift ;;
    -T) TMPFS="umlab_tmp=1"; shift ;;
    -n) SWITCH=$2; shift 2 ;;
    -a) MAC=$2; shift 2 ;;
    -c) CPU=$2; shift 2 ;;
    -K) KEEP=1; shift ;;
    -v) VERBOSE=1; shift ;;
    -h | --help) usage; exit 0 ;;
    --) shift; break ;;
    -*) echo "umlab: no such option: $1" >&2; usage >&2; exit 2 ;;
    *) break ;;
  esac
done
if [ $# = 0 ]; then
  usage >&2
  exit 2
fi

# ---- the kernel, its modules, its first process ----------------------------------------------------------------------
INSTALLED=$HERE/../../../out/uml
if [ -n "${UMLAB_KERNEL:-}" ]; then
  KERNEL=$UMLAB_KERNEL
elif "$INSTALLED/linux.uml" --version > /dev/null 2>&1; then
  KERNEL=$INSTALLED/linux.uml
  UMLAB_MODULES=${UMLAB_MODULES:-$INSTALLED/modules}
else
  KERNEL=$(command -v linux.uml) || fail "linux.uml not found. Run '$HERE/install.sh' or 'apt-get install user-mode-linux'."
fi
MODULE_DIR=${UMLAB_MODULES:-$(ls -d /usr/lib/uml/modules/*/ 2>/dev/null | head -1)}
MODULE_DIR=${MODULE_DIR%/}

# Built on first use, beside its source where that is writable. mv, so that two builds at once do no harm.
INIT=$HERE/umlab-init
[ -w "$HERE" ] || INIT=${TMPDIR:-/tmp}/umlab-init-$(id -u)
if [ ! -x "$INIT" ] || [ "$HERE/umlab-init.c" -nt "$INIT" ]; then
  cc -O2 -static -Wall -o "$INIT.$$" "$HERE/umlab-init.c" || fail "failed to build umlab-init. Run 'apt-get install gcc libc6-dev'."
  mv "$INIT.$$" "$INIT"
fi

# ---- the work directory, which the guest sees under the same name ----------------------------------------------------
WORK=$(mktemp -d /tmp/umlab.XXXXXXXX)
mkdir "$WORK/b"

# modules.dep becomes a flat list in the order of dependencies here, since modprobe is slow in the guest.
awk -v base="$MODULE_DIR" -v want="$DEFAULT_MODULES $MODULES" -F: '
  {
    file = $1
    name = file; sub(".*/", "", name); sub("\\.ko.*", "", name); gsub("-", "_", name)
    path[name] = file; needs[file] = $2
  }
  function load(file,   list, i, n) {
    if (file in done) return
    n = split(needs[file], list, " ")
    for (i = n; i >= 1; i--) load(list[i])
    done[file] = 1
    print base "/" file (file ~ /\/dummy\.ko/ ? " numdummies=0" : "")
  }
  END {
    n = split(want, list, " ")
    for (i = 1; i <= n; i++) { name = list[i]; gsub("-", "_", name); if (name in path) load(path[name]) }
  }' "$MODULE_DIR/modules.dep" > "$WORK/insmod.list"

printf '%s\0' "$@" > "$WORK/cmd"
# env keeps only the last value of a name. Given both, a shell would use the last and .NET the first.
env -0 -i "${DEFAULT_ENVIRONMENT[@]}" "${ENVIRONMENT[@]+"${ENVIRONMENT[@]}"}" > "$WORK/env"
printf '%s\n' "${BINDS[@]+"${BINDS[@]}"}" > "$WORK/binds"

# ---- pinning: the UML kernel and the processes it traces hop between CPUs otherwise, 2-5 times slower when idle -------
case $CPU in
  none) PIN=() ;;
  "")
    PIN=()
    if command -v taskset > /dev/null; then
      mapfile -t ALLOWED < <(taskset -cp $$ | sed 's/.*: //' | tr ',' '\n' |
        awk -F- '{ for (i = $1; i <= ($2 == "" ? $1 : $2); i++) print i }')
      PIN=(taskset -c "${ALLOWED[RANDOM % ${#ALLOWED[@]}]}")
    fi ;;
  *) PIN=(taskset -c "$CPU") ;;
esac

# ---- run: fd 3 and 4 are the command's stdout and stderr (serial lines 1 and 2), fd 5 the kernel's console ------------
exec 3>&1 4>&2
QUIET="quiet loglevel=1"
if [ $VERBOSE = 1 ]; then
  QUIET="loglevel=7"
  exec 5>&2
else
  exec 5> "$WORK/console"
fi

# umlab-init reads its settings from its environment: the kernel hands on every word it does not know.
# shellcheck disable=SC2086
STARTED=$EPOCHREALTIME
timeout -k 5 "$LIMIT" "${PIN[@]+"${PIN[@]}"}" "$KERNEL" \
  root=/dev/root rootfstype=hostfs rootflags=/ rw mem="$MEMORY" $QUIET noreboot panic=-1 raid=noautodetect \
  seccomp=auto umid=u uml_dir="$WORK/" init="\"$INIT\"" umlab="$WORK" umlab_rw=$WRITABLE umlab_cwd="\"$FOLDER\"" $TMPFS \
  ${SWITCH:+eth0=daemon,$MAC,unix,$SWITCH} \
  con=null ssl=null con0=null,fd:5 ssl1=null,fd:3 ssl2=null,fd:4 \
  < /dev/null > "$WORK/early" 2>&1 &
LAB=$!
# timeout has a process group of its own, so nobody else would end it
trap 'kill "$LAB" 2> /dev/null; wait "$LAB"; [ $KEEP = 1 ] || rm -rf "$WORK"; exit 130' INT TERM HUP
wait "$LAB"
ENDED=$?
trap - INT TERM HUP
STOPPED=$EPOCHREALTIME

# ---- how it ended ----------------------------------------------------------------------------------------------------
if [ $ENDED = 124 ] || [ $ENDED = 137 ]; then
  CODE=124
  echo "umlab: timed out after $LIMIT s" >&2
elif [ -s "$WORK/b/rc" ]; then
  CODE=$(cat "$WORK/b/rc")
  [ "$CODE" != 125 ] || grep -s '^umlab-init: ' "$WORK/console" >&2
else
  CODE=125
  echo "umlab: the kernel exited with code $ENDED before the command completed. Last kernel messages:" >&2
  tail -qn 15 "$WORK/early" "$WORK/console" >&2 2> /dev/null
fi

if [ -n "${UMLAB_TIMES:-}" ]; then
  echo "umlab: $(((${STOPPED/./} - ${STARTED/./}) / 1000)) ms in total;" \
    "guest: $(cat "$WORK/b/boot" 2> /dev/null), command ended at $(cat "$WORK/b/end" 2> /dev/null)" >&2
fi
if [ $KEEP = 1 ]; then
  echo "umlab: kept $WORK" >&2
else
  rm -rf "$WORK"
fi
exit "$CODE"
