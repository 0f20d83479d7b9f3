# Sourced by the script of a runtime, which has a function for each row (see the file rows): what a user types. A row passes if each
# of its lines succeeds. Rows run in their order, each as a process of its own for 5 minutes at most.
#
#   title TEXT              the runtime's name and version in the table
#   SERVICES="docker"       the runtime's services: started at each boot, with ipvland
#   prepare()               before they start for the first time, such as their configuration
#   without ROW REASON      the runtime does not have this row
#   before_reboot()         leaves what reboot() looks for after one
#   join_shared, ping_from_shared    see two-hosts
#   play "$@"               the script's last line
#
# The folder has image.tar, a small system to make images of: sh, sleep, ping, ip and the other tools of busybox.
# shellcheck shell=bash
set -u
. ./helpers.sh
TIMEOUT=${TIMEOUT:-60}

SERVICES=${SERVICES:-}
declare -A WITHOUT=()
title() { TITLE=$1; }
without() { WITHOUT[$1]=$2; }

# What a container's shell is given to ping each address of its arguments.
# shellcheck disable=SC2016,SC2034
PING_ALL='for address; do ping -c 1 -W 5 "$address" || { echo "no reply from $address"; exit 1; }; done'

# has_endpoints COUNT: also fails if ipvlanctl does.
has_endpoints() { [ "$(ipvlanctl endpoint ls --format json | jq length)" = "$1" ]; }

# install_release previous|current: replaces the programs and plugins.
install_release() {
  local target
  cp --remove-destination "/releases/$1"/{ipvland,ipvlanctl,libe_sqlite3.so} /usr/local/lib/ipvland/
  for target in /opt/cni/bin /usr/local/lib/netavark; do
    cp --remove-destination "/releases/$1/ipvland-cni" $target/ipvland
  done
}

running_version() { ipvlanctl version --format json | jq -er .ipvland.version; }
endpoints() { ipvlanctl endpoint ls --format json | jq -ce 'map([.id, .state, .addresses]) | sort'; }

# upgrade_ipvland FILE: upgrades from the previous release while a ping writes to FILE.
upgrade_ipvland() {
  local version before
  version=$(running_version)
  before=$(endpoints)
  expect_no_lost_ping "$1"
  install_release current
  systemctl restart ipvland
  [ "$(running_version)" = "$(ipvland --version)" ]
  [ "$(running_version)" != "$version" ]
  [ "$(endpoints)" = "$before" ]
  expect_no_lost_ping "$1"
}

# The upgrade row has a system of its own, which starts on the previous release.
play_upgrade() {
  must install_release "$0" previous
  must prepare
  must start_services
  must create
  row upgrade
  must fixed # the runtime can still create networks and containers
  end_at_once
}

start_services() {
  ip link add eth0 type dummy
  ip link set eth0 up
  # shellcheck disable=SC2086
  systemctl start dbus.socket ipvland $SERVICES || { journalctl -n 50 --no-pager; false; }
}

# end_at_once: most containers do not end when they are asked to, and a system that is switched off would wait for them.
end_at_once() {
  mkdir -p /run/systemd/system.conf.d
  printf '[Manager]\nDefaultTimeoutStopSec=1\n' > /run/systemd/system.conf.d/end.conf
  systemctl daemon-reload
}

# run_step NAME [SCRIPT [WORD...]]: a function of this script, or of another, in a process of its own; NAME.log has what it said.
run_step() { timeout -k 5 300 "./${2:-$0}" "$1" "${@:3}" > "$1.log" 2>&1 < /dev/null; }

# What it said last, and the command that said it.
reason() {
  { grep -v '^+' "$1.log" | grep . | tail -1; grep '^+' "$1.log" | tail -1; } | paste -sd '|' | sed 's/|+* */, at: /' | cut -c-400
}

# must NAME: a step without which the rows make no sense.
must() {
  ! declare -F "$1" > /dev/null || run_step "$@" || { echo "step failed|$1: $(reason "$1")"; cat "$1.log"; }
}

row() {
  local started=$EPOCHREALTIME
  if [ -n "${WITHOUT[$1]:-}" ]; then
    echo "row|$1|-|${WITHOUT[$1]}"
  elif ! declare -F "$1" > /dev/null; then
    echo "row|$1|-|$0 does not implement this test"
  elif run_step "$1"; then
    echo "row|$1|yes|$(((${EPOCHREALTIME/./} - ${started/./}) / 1000)) ms"
    grep '^part skipped|' "$1.log"
  else
    echo "row|$1|no|$(reason "$1")"
    cat "$1.log"
    journalctl --no-pager --since "@${started%.*}"
  fi
}

play() {
  local name
  if [ "${1:-}" = services ]; then
    echo "$SERVICES"
  elif [ -n "${1:-}" ]; then
    set -ex
    ! declare -F "$1" > /dev/null && [ "$1" = prepare ] || "$@"
  elif [ -d /releases ]; then
    play_upgrade
  elif [ -e rebooted ]; then
    must start_services
    row reboot
    end_at_once
  else
    echo "title|$TITLE"
    must prepare
    must start_services
    while IFS='|' read -r name _; do [[ "$name" =~ ^(upgrade|reboot|hosts)$ ]] || row "$name"; done < rows
    must before_reboot
  fi
}
