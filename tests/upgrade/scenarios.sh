# The scenarios of tests/upgrade/run. The first failing command ends a scenario.
# shellcheck shell=bash

# shellcheck source=tests/upgrade/cluster.sh
. tests/upgrade/cluster.sh
# shellcheck source=tests/upgrade/security.sh
. tests/upgrade/security.sh

NETWORKS=0

# Forms the cluster with 'init' and 'join', unless WITH_FILES is set or the release lacks those commands.
start_previous_release() {
  local host
  if [[ -z ${WITH_FILES:-} && $OLD_VERSION != 0.9.* ]]; then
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

upgrade_in_order() {
  local host
  start_previous_release
  for host; do
    replace "$host" NEW
    [[ $host = "${!#}" || $OLD_VERSION != 0.* ]] || refuse_unenforced_options "$host"
    use_cluster
  done
}

# Each host of a mixed cluster adds and removes a rule, and the others follow. A host that restarts after that looks for
# its filters, so this scenario needs nftables.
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
  local host server=${HOSTS[-1]} pid clients=() program=(/usr/bin/python3 tests/upgrade/connections.py)
  start_enrolled_cluster OLD
  create_network h1 closed 10.101.0.0/16 -o policy=closed
  ctl h1 policy allow closed/app closed/app 80/tcp
  for host in "${HOSTS[@]}"; do
    run_container "$host-app" closed --alias app
    inside "$host-app" "${program[@]}" &
  done
  for host in "${HOSTS[@]}"; do
    eventually inside "$host-app" timeout 2 bash -c ": < /dev/tcp/${ADDRESS[$server-app]}/80"
    nsenter --net="/run/netns/$host-app" "${program[@]}" "${ADDRESS[$server-app]}" > "$LOGS/$host.connections" &
    clients+=($!) server=$host
    eventually grep connected "$LOGS/$host.connections"
  done
  for host in "${HOSTS[@]}"; do replace "$host" NEW; done
  for pid in "${clients[@]}"; do
    kill "$pid"
    wait "$pid"
  done
}

# A host before version 1.0 would ignore these options.
refuse_unenforced_options() { # HOST
  local option
  for option in policy=closed encrypted=on; do
    expect_failure '[Uu]pgrade' ctl "$1" network create --subnet 10.99.0.0/24 -o parent=eth0 -o ipvlan_mode=l3 \
      -o "$option" n
  done
}

registry_first() { upgrade_in_order "${HOSTS[@]}"; }
registry_last() { WITH_FILES=1 upgrade_in_order "${HOSTS[@]:1}" h1; }

# An upgraded host finds the registry's host of the previous release, first while searching and then from a cluster of
# its own. Requires two hosts. Only the upgraded host runs containers, because 463c514 rejects this ipvlanctl's joins.
rejoin() {
  create_hosts
  start h1 OLD
  start h2 OLD
  wait_for_hosts
  replace h2 NEW
  create_network h2 before 10.1.0.0/16
  run_container h2-before before

  step "Form a cluster on each side of a partition"
  stop h2
  stop h1
  ip link set port-h1 down
  start h1 OLD
  start h2 NEW
  eventually ctl h2 cluster form
  eventually has_members h1 1
  eventually has_members h2 1

  step "End the partition"
  ip link set port-h1 up
  wait_for_hosts
  create_network h2 after 10.2.0.0/16
  run_container h2-after after
}

# A host of version 0.10 joins a cluster that already has a closed network.
unenforced_policy() {
  HOSTS=(h1 h2)
  create_hosts
  start h1 NEW
  eventually has_members h1 1
  eventually query h1 '.state == "ready"' status
  create_network h1 closed 10.100.0.0/16 -o policy=closed
  ctl h1 policy allow closed closed 80

  start h2 OLD
  eventually has_members h2 2
  eventually query h2 '.state == "ready"' status
  run_container h2-first closed
  run_container h2-second closed
  eventually inside h2-first ping -c 1 -W 1 "${ADDRESS[h2-second]}"
  eventually query h1 'any(.conditions[]; .code == "policy-unenforced" and (.text | contains("on h2")))' status
}

# A host of the previous release joins a cluster that already has a service address.
ignored_option() {
  HOSTS=(h1 h2)
  create_hosts
  start h1 NEW
  eventually has_members h1 1
  eventually query h1 '.state == "ready"' status
  create_network h1 web 10.100.0.0/16 -o service_address=10.100.0.80@web

  start h2 OLD
  eventually query h1 'any(.conditions[]; .code == "option-ignored" and (.text | contains("on h2")))' status
}

# Rolls an enrolled cluster back to its backups, after events that version 0.10 cannot read.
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
  expect_failure "CredentialIssued.*PolicyChanged" "$OLD/ipvland" journal verify --data "$DATA/h1"
  roll_back_to_backups
}

# Does the same after a service address and a compaction of the registry, which version 1.0 cannot read.
restore_compacted() {
  local host
  cc -shared -fPIC -o /run/preload.so tests/faults/preload.c
  head -c 16 /dev/zero > /run/preload
  PRELOAD=(env LD_PRELOAD=/run/preload.so IPVLAND_PRELOAD_FILE=/run/preload)
  start_enrolled_cluster OLD
  check_containers
  start_pings
  for host in "${HOSTS[@]}"; do ctl "$host" journal backup "$DATA/$host.db"; done
  for host in "${HOSTS[@]}"; do replace "$host" NEW; done
  ctl h1 network update -o service_address=10.100.200.80@h2-first shared
  eventually inside h1-first ping -c 1 -W 1 10.100.200.80
  ctl h1 network update --opt-rm service_address shared
  eventually prints "${ADDRESS[h2-first]}" address_of h2-first

  step "Advance all clocks by 8,192 s, and compact"
  printf '\x20' | dd of=/run/preload bs=1 seek=9 conv=notrunc status=none
  use_cluster
  ctl h1 journal compact --keep 1h
  for host in "${HOSTS[@]}"; do stop "$host"; done
  expect_failure 'registry: [^:]* missing' "$OLD/ipvland" journal verify --data "$DATA/h1"
  expect_failure ServiceAddressTaken "$OLD/ipvland" journal verify --data "$DATA/h2"
  roll_back_to_backups
}

# Checks the sections "Roll back" in host/manual/upgrade.md.
rollback() {
  local host VOTERS=""
  [[ $OLD_VERSION != 0.9.* ]] || VOTERS=1
  WITH_FILES=1 start_previous_release
  for host in "${HOSTS[@]}"; do ctl "$host" journal backup "$DATA/$host.db"; done
  roll_back_after_ordinary_use
  [[ $OLD_VERSION = 0.9.* ]] || return 0
  fail_to_roll_back_after_promotion
  roll_back_to_backups
}

roll_back_after_ordinary_use() {
  local host
  for host in "${HOSTS[@]}"; do replace "$host" NEW; done
  use_cluster
  [[ $OLD_VERSION != 0.10.* ]] || return_to_one_voter
  for host in "${HOSTS[@]:1}" h1; do
    stop "$host"
    "$OLD/ipvland" journal verify --data "$DATA/$host"
    start "$host" OLD
    wait_for_hosts
  done
  use_cluster
}

return_to_one_voter() {
  local host
  step "Version 0.10 is refused until the cluster has returned to one voter"
  replace h2 NEW
  stop h3
  start h3 OLD
  eventually query h3 'any(.problems[]; test("protocol version|requires ipvland [0-9]"))' status
  VOTERS=1
  replace h3 NEW
  for host in h1 h2; do replace "$host" NEW; done
  for host in "${HOSTS[@]}"; do eventually query "$host" '.voters | length == 1' cluster status; done
  wait_for_hosts
}

fail_to_roll_back_after_promotion() {
  local host verified=0 started=0
  for host in "${HOSTS[@]}"; do replace "$host" NEW; done
  ctl h2 cluster promote
  for host in "${HOSTS[@]}"; do stop "$host"; done
  "$OLD/ipvland" journal verify --data "$DATA/h2" || verified=$?
  start h2 OLD
  eventually grep "cannot start: .*'RegistryPromoted' cannot be read" "$LOGS/h2.log"
  wait "${DAEMON[h2]}" || started=$?
  expect "Exit codes of 'journal verify' and the daemon" "1 1" "$verified $started"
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
  use_cluster
}

has_no_route() { [ "$(ip -n "$1" -json route show match "$2")" = "[]" ]; } # HOST ADDRESS
