# The scenarios of tests/upgrade/run. The first failing command ends a scenario.
# shellcheck shell=bash

# shellcheck source=tests/upgrade/cluster.sh
. tests/upgrade/cluster.sh
# shellcheck source=tests/upgrade/connections.sh
. tests/upgrade/connections.sh
# shellcheck source=tests/upgrade/nat.sh
. tests/upgrade/nat.sh
# shellcheck source=tests/upgrade/security.sh
. tests/upgrade/security.sh

NETWORKS=0

# Forms the cluster with 'init' and 'join', unless WITH_FILES is set.
start_previous_release() {
  local host
  if [ -z "${WITH_FILES:-}" ]; then
    start_enrolled_cluster OLD
  else
    create_hosts
    for host in "${HOSTS[@]}"; do start "$host" OLD; done
    wait_for_hosts
    run_first_containers
  fi
  borrow h2 h1
  check_containers
  start_pings
}

# borrow HOST OWNER: runs a container with a fixed address from the block of another host.
borrow() {
  local first=${ADDRESS[$2-first]} name=$1-borrower$NETWORKS address
  address=${first%.*}.$((${first##*.} + 10 + NETWORKS))
  run_container "$name" shared --ip "$address"
  expect "Address of $name" "$address" "${ADDRESS[$name]}"
}

# Each host creates a network. Another host joins it, which takes a new block, and borrows an address from the creator.
use_cluster() {
  local host other=${HOSTS[-1]}
  step "Create networks, join them and check the routes"
  for host in "${HOSTS[@]}"; do
    NETWORKS=$((NETWORKS + 1))
    create_network "$host" "net$NETWORKS" "10.$NETWORKS.0.0/16"
    run_container "$other-net$NETWORKS" "net$NETWORKS"
    borrow "$other" "$host"
    other=$host
  done
  check_containers
  check_pings
}

replace() { # HOST OLD|NEW
  stop "$1"
  start "$1" "$2"
  wait_for_hosts
}

# With NAT, h1 first refuses to upgrade, and h2 crashes while its containers have no links.
upgrade_in_order() {
  local host
  start_previous_release
  [ -z "$NAT" ] || start_nat_containers
  for host; do
    if [[ -n $NAT && $host = h1 ]]; then refuse_behind_firewall h1; else stop "$host"; fi
    [[ -z $NAT || $host != h2 ]] || crash_at h2 unplugged
    start "$host" NEW
    wait_for_hosts
    use_cluster
  done
  [ -z "$NAT" ] || check_nat_containers
  close_connections
}

registry_first() { upgrade_in_order "${HOSTS[@]}"; }
registry_last() { WITH_FILES=1 upgrade_in_order "${HOSTS[@]:1}" h1; }

# Each host of a mixed cluster adds and removes a rule, and the others follow.
mixed_rules() {
  local host other
  start_previous_release
  replace h1 NEW
  for host in "${HOSTS[@]}"; do
    ctl "$host" policy allow shared shared 80
    for other in "${HOSTS[@]}"; do eventually query "$other" 'length == 1' policy ls; done
    ctl "$host" policy rm shared shared 80
    for other in "${HOSTS[@]}"; do eventually query "$other" 'length == 0' policy ls; done
  done
  replace h2 NEW
  check_containers
}

# Each host has a client of the next host's server, with idle, busy and new connections.
closed_network() {
  local host server=${HOSTS[-1]}
  start_enrolled_cluster OLD
  create_network h1 closed 10.101.0.0/16 -o policy=closed
  ctl h1 policy allow closed/app closed/app 80/tcp
  for host in "${HOSTS[@]}"; do
    run_container "$host-app" closed --alias app
    serve "/run/netns/$host-app" 80 81
  done
  for host in "${HOSTS[@]}"; do
    open_connections "$host" "/run/netns/$host-app" "${ADDRESS[$server-app]}" 80 81
    server=$host
  done
  for host in "${HOSTS[@]}"; do replace "$host" NEW; done
  close_connections
}

# Follows the section "Roll back" in host/manual/upgrade.md, after the upgraded cluster has been in use.
restore() {
  local host
  start_enrolled_cluster OLD
  check_containers
  start_pings
  for host in "${HOSTS[@]}"; do ctl "$host" journal backup "$DATA/$host.db"; done
  for host in "${HOSTS[@]}"; do replace "$host" NEW; done
  ctl h1 access issue billing --out "$DATA/billing.ipvland"
  ctl h1 policy allow shared shared 80
  use_cluster
  for host in "${HOSTS[@]}"; do stop "$host"; done
  roll_back_to_backups
}

# Containers in networks that the backups lack keep their links but lose their routes. All others are adopted.
roll_back_to_backups() {
  local host name
  for host in "${HOSTS[@]}"; do "$NEW/ipvland" journal restore "$DATA/$host.db" --data "$DATA/$host"; done
  for host in "${HOSTS[@]}"; do start "$host" OLD; done
  for name in "${!ADDRESS[@]}"; do
    [[ $name = *-net* ]] || continue
    eventually query "${name%%-*}" ".state == \"degraded\" and any(.problems[]; contains(\"$name\"))" status
    eventually has_no_route h1 "${ADDRESS[$name]}"
    expect "Address of $name" "${ADDRESS[$name]}" "$(address_of "$name")"
    ip -n "$name" link delete eth0
    unset "ADDRESS[$name]"
  done
  wait_for_hosts
  query h1 'map(.name) == ["shared"]' network ls
  query h1 'length == 0' policy ls
  use_cluster
}

has_no_route() { [ "$(ip -n "$1" -json route show match "$2")" = "[]" ]; } # HOST ADDRESS
