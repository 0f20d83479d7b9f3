#!/bin/bash
# Boots a systemd that has everything to itself (processes, links, mounts, /run), runs a script under it, prints what that
# prints, and ends with its exit code. In a lab kernel, as root.
#
#   systemd.sh [-r ROOT] SCRIPT FILE...
#       -r ROOT      a folder with a whole system, such as debootstrap makes; default: this machine's, where /etc/systemd/system,
#                    /usr/local/lib, /var/lib and /run are empty
#       SYSTEM=NAME  in the environment, for one of several at once: it has cgroups of its own, and link NAME becomes its eth0
#       FILE...      are in /trial, where SCRIPT begins
set -eu
if [ "${1:-}" != inside ]; then
  if [ -n "${SYSTEM:-}" ]; then
    mkdir -p "/sys/fs/cgroup/$SYSTEM"
    echo $$ > "/sys/fs/cgroup/$SYSTEM/cgroup.procs"
  fi
  exec unshare --mount --net --cgroup --propagation private "$0" inside "$@"
fi
shift
if [ -n "${SYSTEM:-}" ]; then
  nsenter --target 1 --net ip link set "$SYSTEM" netns $$ name eth0
  mkdir -p /sys/fs/cgroup/outside # a cgroup with processes of others cannot be divided
  echo $$ > /sys/fs/cgroup/outside/cgroup.procs
fi
ROOT=""
if [ "$1" = -r ]; then ROOT=$2 && shift 2; fi

if [ -n "$ROOT" ]; then
  mount --rbind "$ROOT" "$ROOT"
  mount -t sysfs sysfs "$ROOT/sys"
  mount --rbind /dev "$ROOT/dev"
  mkdir -p "$ROOT/.outside"
else
  for folder in /etc/systemd/system /usr/local/lib /var/lib; do mount -t tmpfs tmpfs "$folder"; done
fi
mount -t tmpfs tmpfs "$ROOT/run"
mountpoint -q "$ROOT/sys/fs/cgroup" || mount -t cgroup2 cgroup2 "$ROOT/sys/fs/cgroup"
mkdir -p "$ROOT/trial"
mount -t tmpfs tmpfs "$ROOT/trial"
cp "$1" "$ROOT/trial/script"
chmod +x "$ROOT/trial/script"
cp -r "${@:2}" "$ROOT/trial/"
mount -t tmpfs tmpfs "$ROOT/tmp" # a system that boots tidies up there
cat > "$ROOT/etc/systemd/system/trial.service" << 'EOF'
[Unit]
# An ExecStopPost command could be killed by the stop timeout, and the system would then run forever.
SuccessAction=exit-force
FailureAction=exit-force
[Service]
Type=oneshot
Environment=HOME=/root TERM=dumb DEBIAN_FRONTEND=noninteractive PATH=/usr/local/lib/ipvland:/usr/sbin:/usr/bin:/sbin:/bin
WorkingDirectory=/trial
ExecStart=/bin/bash -c './script > output 2>&1; echo $$? > code'
EOF

# A booted machine's mounts are shared, which systemd leaves to others where it is not the machine's own.
mount --make-rshared /
container=lab ROOT=$ROOT unshare --fork --pid --mount --propagation shared --kill-child bash -ec '
  [ -z "${SYSTEM:-}" ] || echo 0 > "$ROOT/sys/fs/cgroup/cgroup.procs"
  mount -t proc proc "$ROOT/proc"
  cat /proc/sys/kernel/random/uuid > "$ROOT/run/boot_id" # by which a later boot is known
  mount --bind "$ROOT/run/boot_id" "$ROOT/proc/sys/kernel/random/boot_id"
  if [ -n "$ROOT" ]; then
    mount --make-rprivate /
    cd "$ROOT"
    pivot_root . .outside
    umount -l /.outside
    mount --make-rshared /
  fi
  exec /lib/systemd/systemd --system --unit=trial.service --log-target=null --show-status=no' || true
cat "$ROOT/trial/output"
exit "$(cat "$ROOT/trial/code")"
