# A cluster with TLS for the upgrade scenarios. Hosts and containers are network namespaces in a lab kernel, and h1 runs
# the registry. The current ipvlanctl is used with both daemon versions. tests/upgrade/run sets the environment.
# shellcheck shell=bash
set -Eeuo pipefail
shopt -s inherit_errexit
. tests/helpers.sh
trap print_failure ERR

TIMEOUT=180
read -ra HOSTS <<< "$HOST_NAMES"
DATA=/var/lib/upgrade
declare -A DAEMON=() VERSION=() # by host
declare -A ADDRESS=()           # by container, whose name starts with that of its host
declare -A PRIVATE=()           # by host, the addresses of the containers that other networks cannot reach

inside() { nsenter --net="/run/netns/$1" "${@:2}"; }
ctl() { "$NEW/ipvlanctl" --socket "/run/$1.sock" "${@:2}"; }

create_standalone_hosts() {
  local host
  mkdir -p $DATA
  for host in "${HOSTS[@]}"; do
    ip netns add "$host"
    ip -n "$host" link set lo up
    echo "ipvland { host.name = $host, docker.enabled = off }" > "$DATA/$host.conf"
    chmod 600 "$DATA/$host.conf"
  done
  add_segment 0
}

# add_segment N: connects all hosts to the subnet 10.0.N.0/24 with their link ethN.
add_segment() {
  local host
  ip link add "switch$1" up type bridge
  for host in "${HOSTS[@]}"; do
    ip link add "port$1-$host" up master "switch$1" type veth peer name "eth$1" netns "$host"
    printf '%s\n' "link set eth$1 up" "address add 10.0.$1.${host#h}/24 dev eth$1" | ip -n "$host" -batch -
  done
}

configure_with_files() { # HOST CERTIFICATE-DIRECTORY REGISTRY-SETTING
  cat >> "$DATA/$1.conf" << EOF
ipvland {
  cluster { bind = "10.0.0.${1#h}", seeds = ["10.0.0.1:4053", "10.0.0.2:4053"], registry = $3 }
  security.tls { ca = "$2/ca.pem", certificate = "$2/$1.pem", key = "$2/$1.key" }
}
EOF
}

create_hosts() {
  local host
  create_standalone_hosts
  configure_with_files h1 "$LOGS/certs" true
  for host in "${HOSTS[@]:1}"; do configure_with_files "$host" "$LOGS/certs" false; done
}

# start HOST OLD|NEW: starts the daemon without waiting for it.
start() {
  local version=$2_VERSION
  step "Start ${!version} on $1" | tee -a "$LOGS/$1.log"
  nsenter --net="/run/netns/$1" "${!2}/ipvland" --config "$DATA/$1.conf" --data "$DATA/$1" \
    --socket "/run/$1.sock" >> "$LOGS/$1.log" 2>&1 &
  DAEMON[$1]=$! VERSION[$1]=${!version}
}

stop() {
  kill "${DAEMON[$1]}"
  wait "${DAEMON[$1]}"
}

expect_exit() { # HOST CODE
  local code=0
  wait "${DAEMON[$1]}" || code=$?
  expect "Exit code of $1" "$2" $code
}

# Waits for a settled cluster whose hosts report the expected versions.
wait_for_hosts() {
  local host
  wait_for_cluster "${HOSTS[@]}"
  for host in "${HOSTS[@]}"; do query "$host" ".ipvland.version == \"${VERSION[$host]}\"" version; done
}

# start_enrolled_cluster OLD|NEW: forms a cluster with 'init' and 'join', and runs a container on each host.
start_enrolled_cluster() {
  local host token
  create_standalone_hosts
  for host in "${HOSTS[@]}"; do start "$host" "$1"; done
  for host in "${HOSTS[@]}"; do eventually query "$host" '.state == "ready"' status; done
  token=$(ctl h1 cluster init --advertise eth0 | sed -n 's/.* --token //p')
  for host in "${HOSTS[@]:1}"; do ctl "$host" cluster join 10.0.0.1 --token "$token"; done
  wait_for_hosts
  run_first_containers
}

run_first_containers() {
  local host
  create_network h1 shared 10.100.0.0/16
  for host in "${HOSTS[@]}"; do run_container "$host-first" shared; done
}

# create_network HOST NAME SUBNET [OPTION...]
create_network() { ctl "$1" network create --subnet "$3" -o parent=eth0 -o ipvlan_mode=l3 "${@:4}" "$2"; }

address_of() { ip -n "$1" -o -4 address show scope global | awk -F '[ /]+' '{ print $4 }'; }

# run_container HOST-NAME NETWORK [OPTION...]
run_container() {
  ip netns add "$1"
  eventually ctl "${1%%-*}" network inspect "$2"
  ctl "${1%%-*}" endpoint join "$2" --netns "/run/netns/$1" --name "$1" "${@:3}"
  ADDRESS[$1]=$(address_of "$1")
}

# Checks that every container has its original, unique address both in the kernel and in its daemon, and is reachable
# from every host's first container.
check_containers() {
  local host name own
  expect "Duplicate addresses" "" "$(printf '%s\n' "${ADDRESS[@]}" | sort | uniq -d)"
  for host in "${HOSTS[@]}"; do
    read -ra own <<< "${PRIVATE[$host]:-}"
    for name in "${!ADDRESS[@]}"; do
      eventually inside "$host-first" ping -c 1 -W 1 "${ADDRESS[$name]}"
      [[ $name = $host-* ]] || continue
      expect "Address of $name" "${ADDRESS[$name]}" "$(address_of "$name")"
      own+=("${ADDRESS[$name]}")
    done
    has_addresses "$host" "${own[@]}"
  done
}

# Pings every other container from h1's first one until the scenario ends.
start_pings() {
  local name
  for name in "${!ADDRESS[@]}"; do
    [ "$name" != h1-first ] || continue
    : > "$LOGS/$name.pings" # must exist before check_pings lists the files
    inside h1-first ping -n -i 0.05 "${ADDRESS[$name]}" > "$LOGS/$name.pings" 2>&1 &
  done
  check_pings
}

check_pings() { expect_no_lost_ping "$LOGS"/*.pings; }
