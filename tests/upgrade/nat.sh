# Containers in NAT networks, whose links change in place. See actors/design/upgrade.md.
# shellcheck shell=bash

CRASH_POINTS=(saved unplugged switched restored)

# join_private HOST CONTAINER NETWORK [OPTION...]
join_private() {
  ip netns add "$2"
  eventually ctl "$1" network inspect "$3"
  ctl "$1" endpoint join "$3" --netns "/run/netns/$2" --name "$2" "${@:4}"
  PRIVATE[$1]+=" $(ip -n "$2" -o address show scope global | awk -F '[ /]+' '{ printf "%s ", $4 }')"
}

address6_of() { ip -n "$1" -o -6 address show scope global | awk -F '[ /]+' '{ print $4 }'; }

# The network shop has the options of the README's Compose example in 1.2. The network blog is closed, and has nat=on in
# L3S mode and IPv6. In 1.2, each mode needs its own parent.
start_nat_containers() {
  local host
  add_segment 1
  add_segment 2
  for host in "${HOSTS[@]}"; do ip -n "$host" address add "2001:db8::${host#h}/64" dev eth2 nodad; done
  ctl h1 network create --subnet 10.102.0.0/16 -o parent=eth1 -o nat=only -o dns=on shop
  ctl h1 network create --subnet 10.103.0.0/16 --ipv6 --subnet fd67::/64 -o parent=eth2 -o nat=on -o policy=closed blog
  ctl h1 policy allow blog/app blog/app 80/tcp
  join_private h1 db shop --egress-rate 100mbit
  join_private h1 cache shop
  join_private h2 web shop --publish 8080:80
  join_private h1 app1 blog --alias app
  join_private h2 app2 blog --alias app
  DB=$(address_of db)

  serve /run/netns/db 6379
  serve /run/netns/web 80
  serve /run/netns/h2 443
  serve /run/netns/app1 80 81
  serve /run/netns/app2 80 81
  hold_connections db /run/netns/web "$DB" 6379
  hold_connections sibling /run/netns/cache "$DB" 6379
  hold_connections published /run/netns/h1 10.0.1.2 8080
  hold_connections outbound /run/netns/db 10.0.1.2 443
  hold_connections l3s /run/netns/app1 "$(address_of app2)" 80 81
  hold_connections l3s-ipv6 /run/netns/app2 "$(address6_of app1)" 80 81
  customize_db
}

customize_db() {
  ip -n db -batch - << EOF
link set eth0 mtu 1400
address add 198.51.100.1/32 dev eth0
route add 203.0.113.0/26 dev eth0 src 198.51.100.1 metric 7 initcwnd 20
route add 203.0.113.64/26 via $(address_of cache)
route add blackhole 203.0.113.128/26
route add default dev eth0 table 100
rule add to 203.0.113.192/26 lookup 100
EOF
  inside db sh -c 'echo 2 > /proc/sys/net/ipv4/conf/eth0/arp_ignore'
  DB_BEFORE=$(describe_db)
}

# describe_db [GATEWAY]: prints everything that must survive, and omits the gateway from the routes.
describe_db() {
  ip -n db -json address show | jq -c '.[] | [.ifindex, .ifname, .mtu, (.addr_info | map([.local, .prefixlen]))]'
  ip -n db -4 route show table all | sed -E "s/ via ${1:-none} / /; s/ scope link//; s/ +$//" | sort
  ip -n db rule show | grep 203.0.113
  tc -n db qdisc show dev eth0 | grep -o 'rate 100Mbit'
  inside db cat /proc/sys/net/ipv4/conf/eth0/arp_ignore
}

link_kind() { ip -n "$1" -json -details link show eth0 | jq -r '.[0].linkinfo.info_kind'; }

check_nat_containers() {
  local name host link gateway
  for name in db cache web app1 app2; do expect "Link of $name" macvlan "$(link_kind $name)"; done
  gateway=$(ip -n db -json route show default | jq -er '.[0].gateway')
  expect "Configuration of db" "$DB_BEFORE" "$(describe_db "$gateway")"
  contains "via $gateway" ip -n db route get 203.0.113.200
  for name in app1 app2; do prints "" ip -n $name -6 neighbour show nud failed; done
  for host in "${HOSTS[@]}"; do
    expect "Links of 1.2 on $host" "" "$(ip -n "$host" -o link show type ipvlan)"
    for link in eth1 eth2; do prints "" tc -n "$host" filter show dev $link ingress; done
    query "$host" 'all(.differences == "")' endpoint ls
  done
}

# The daemon and its check refuse while a forward chain drops, and the containers of 1.2 keep working.
refuse_behind_firewall() { # HOST
  local advice='would cut off running containers.*inet site'
  inside "$1" nft 'table inet site { chain transit { type filter hook forward priority 0; policy drop; }; }'
  expect_failure "$advice" inside "$1" "$NEW/ipvland" check-upgrade --data "$DATA/$1"
  stop "$1"
  start "$1" NEW
  expect_exit "$1" 1
  grep -E "$advice" "$LOGS/$1.log"
  expect "Link of db" ipvlan "$(link_kind db)"
  inside web ping -c 1 -W 5 "$DB"
  inside "$1" nft delete table inet site
  inside "$1" "$NEW/ipvland" check-upgrade --data "$DATA/$1"
}

# crash_at HOST POINT...: starts the new version once for each point. It must have been built with fault injection.
crash_at() {
  local point
  for point in "${@:2}"; do
    printf %s "nat-upgrade.$point" > "$DATA/crash"
    IPVLAND_CRASH_AT=$DATA/crash start "$1" NEW
    eventually grep "crash point nat-upgrade.$point" "$LOGS/$1.log"
    expect_exit "$1" 137
  done
}

# Each start crashes one step later than the previous one.
nat_crashes() {
  local host
  start_enrolled_cluster OLD
  start_nat_containers
  stop h1
  crash_at h1 "${CRASH_POINTS[@]}"
  contains "chain upgraded" inside app1 nft list ruleset # checks source addresses until the policy is written again
  start h1 NEW
  wait_for_hosts
  for host in "${HOSTS[@]:1}"; do replace "$host" NEW; done
  check_nat_containers
  close_connections
}

# start_single_host [SETTING]
start_single_host() {
  HOSTS=(h1)
  create_standalone_hosts
  echo "${1:-}" >> "$DATA/h1.conf"
  ip address add 10.0.0.254/24 dev switch0
  ip -n h1 route add default via 10.0.0.254
  start h1 OLD
  eventually query h1 '.state == "ready"' status
}

upgrade_single_host() {
  stop h1
  start h1 NEW
  eventually query h1 '.state == "ready" and .problems == []' status
  grep -o 'upgrade from 1.2: replaced.*' "$LOGS/h1.log"
}

# The first and the last container of a busy host pause for less than 2 s. The manual's step for pods takes effect.
nat_pause() {
  local number count=${CONTAINERS:-50}
  start_single_host
  ctl h1 network create --subnet 10.102.0.0/16 -o parent=eth0 -o nat=full pods
  for ((number = 1; number <= count; number++)); do join_private h1 "pod$number" pods > /dev/null; done
  ctl h1 network update -o ipvlan_flag=vepa --label pods=yes pods
  serve /proc/self/ns/net 443
  serve /run/netns/pod1 80
  hold_connections outbound /run/netns/pod1 10.0.0.254 443
  hold_connections sibling "/run/netns/pod$count" "$(address_of pod1)" 80
  upgrade_single_host
  contains via ip -n pod2 route get "$(address_of pod1)"
  close_connections
  awk '/^longest pause/ && $3 >= 2 { exit 1 }' "$LOGS"/*.connections
}

# After the loss of the journal's latest entries, a link has no endpoint until it is adopted.
nat_orphan() {
  start_single_host
  ctl h1 network create --subnet 10.102.0.0/16 -o parent=eth0 -o nat=only shop
  ctl h1 journal backup "$DATA/h1.db"
  join_private h1 web shop
  serve /proc/self/ns/net 443
  hold_connections outbound /run/netns/web 10.0.0.254 443
  stop h1
  "$OLD/ipvland" journal restore "$DATA/h1.db" --data "$DATA/h1"
  start h1 NEW
  eventually has_addresses h1 "$(address_of web)"
  expect "Link of web" macvlan "$(link_kind web)"
  close_connections
}

# The new version removes what 1.2 has left on a bridge, without ever running as a daemon.
nat_uninstall() {
  start_single_host
  ip -n h1 link add br0 up type bridge
  ctl h1 network create --subnet 10.102.0.0/16 -o parent=br0 -o nat=only shop
  join_private h1 web shop
  tc -n h1 filter add dev br0 ingress pref 300 matchall action ok
  contains ipvfwd- ip -n h1 link show
  stop h1
  inside h1 "$NEW/ipvland" uninstall --data "$DATA/h1"
  not contains ipvland: ip -n h1 link show
  expect "Filters of br0" 300 "$(tc -n h1 -json filter show dev br0 ingress | jq 'map(.pref) | unique[]')"
}

# Follows the section "Roll back" in host/manual/upgrade.md on a host with a NAT network.
nat_rollback() {
  start_single_host
  ctl h1 network create --subnet 10.102.0.0/16 -o parent=eth0 -o nat=only shop
  join_private h1 web shop
  ctl h1 journal backup "$DATA/h1.db"
  upgrade_single_host
  ctl h1 endpoint rm web
  ctl h1 network rm shop
  stop h1
  not contains ipvland: ip -n h1 link show
  "$NEW/ipvland" journal restore "$DATA/h1.db" --data "$DATA/h1"
  start h1 OLD
  eventually has_addresses h1
  eventually query h1 '.state == "ready" and .problems == []' status
  ctl h1 endpoint join shop --netns /run/netns/web --name web
  inside web ping -c 1 -W 5 10.0.0.254
}

start_docker() {
  mkdir -p /run/image/bin /var/lib/docker
  mount -t tmpfs docker /var/lib/docker
  nsenter --net=/run/netns/h1 dockerd > "$LOGS/dockerd.log" 2>&1 &
  cp "$(command -v busybox)" /run/image/bin
  eventually docker version
  tar -c -C /run/image . | docker import - busybox
}

# Docker has configured the links, and its FORWARD chain drops. It can still restart and remove the containers.
nat_docker() {
  local name
  start_single_host 'ipvland.docker.enabled = on'
  start_docker
  docker network create -d ipvland --subnet 10.102.0.0/16 -o parent=eth0 -o nat=only -o dns=on shop
  docker run -d --name web --network shop -p 8080:80 busybox busybox sleep 1d
  docker run -d --name db --network shop busybox busybox sleep 1d
  for name in web db; do ip netns attach $name "$(docker inspect --format '{{.State.Pid}}' $name)"; done
  serve /proc/self/ns/net 443
  serve /run/netns/web 80
  hold_connections outbound /run/netns/db 10.0.0.254 443
  hold_connections sibling /run/netns/db "$(address_of web)" 80
  hold_connections published /proc/self/ns/net 10.0.0.1 8080
  upgrade_single_host
  for name in web db; do expect "Link of $name" macvlan "$(link_kind $name)"; done
  close_connections
  eventually docker exec db busybox ping -c 1 web
  docker restart -t 0 db
  docker exec db busybox ping -c 1 web
  docker rm -f web db
  docker network rm shop
  eventually not contains ipvland: ip -n h1 link show
}
