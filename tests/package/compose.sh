# Sets up multi-host Compose projects on two hosts with Docker and one with Podman, for tests/package/hosts.
# shellcheck shell=bash

declare -A RUNTIME=([h1]=docker [h2]=docker [h3]=podman)
declare -A SOCKET=([h1]=docker.socket [h2]=docker.socket [h3]=podman.socket)
declare -A CONTAINER=()
GATEWAY=10.0.0.254
INTERNET=203.0.113.80

# readme LANGUAGE: prints the code blocks of that language in the README's section on clusters.
readme() { sed -n '/^## Three hosts/,/^## /p' README.md | sed -n "/^\`\`\`$1/,/^\`\`\`\$/{/^\`\`\`/!p}"; }

router_busybox() { ip netns exec router "$BASE_ROOT/usr/bin/busybox" "$@"; }

# The router is also the DNS server and the internet. It has no route to the containers.
start_router() {
  ip netns add router
  ip link add port-router up master switch type veth peer name eth0 netns router
  ip -n router -batch - <<< "link set lo up
    link set eth0 up
    address add $GATEWAY/24 dev eth0
    address add $INTERNET/32 dev lo"
  ip netns exec router dnsmasq --conf-file=/dev/null --no-resolv --no-hosts --user=root --pid-file= --local=/#/ \
    --host-record=www.example.org,$INTERNET
  mkdir /run/hosts/internet
  echo internet > /run/hosts/internet/index.html
  router_busybox httpd -p $INTERNET:80 -h /run/hosts/internet
}

# prepare_host HOST [COMMAND]: the stand-ins for nginx and redis run COMMAND, or serve their host's name on port 80.
prepare_host() {
  local root=/run/hosts/$1/root command=${2:-echo $1 > index.html; exec busybox httpd -f} image
  on "$1" ip route add default via $GATEWAY
  rm -f "$root/etc/resolv.conf"
  printf 'search lan\nnameserver %s\n' $GATEWAY > "$root/etc/resolv.conf"
  echo '{"data-root": "/var/lib/docker-data"}' > "$root/etc/docker/daemon.json" # Docker's default firewall and bridge
  on "$1" systemctl start "${SOCKET[$1]}"
  for image in nginx redis; do
    on "$1" "${RUNTIME[$1]}" import --change "CMD [\"sh\", \"-c\", \"$command\"]" \
      /trial/image.tar "docker.io/library/$image" &> /dev/null
  done
}

# use_project NAME FILE: saves the text FILE as every host's compose.yaml, and sets CONTAINER to each host's container.
use_project() {
  local host
  for host in "${HOSTS[@]}"; do echo "$2" > "/run/hosts/$host/root/root/compose.yaml"; done
  # shellcheck disable=SC2034 # the scenarios read it
  CONTAINER=([h1]=$1-db-1 [h2]=$1-web-1 [h3]=$1-web-1)
}

# Runs each command on the hosts in its prompt, with h1's address and the token that 'cluster init' has printed.
type_readme() {
  local prompt command host output token
  use_project shop "$(readme yaml)"
  while read -r -u 3 prompt command; do
    command=${command/192.168.1.11/10.0.0.1}
    [[ $command != *"compose up"* ]] || wait_for_cluster "${HOSTS[@]}"
    for host in "${HOSTS[@]}"; do
      [[ $prompt = "$host\$" || $prompt = "all\$" ]] || continue
      output=$(on "$host" env IPVLAND_ENGINE="${RUNTIME[$host]}" sh -c "${command/TOKEN/${token:-}}" 2>&1) ||
        { echo "$host\$ $command: $output"; false; }
      [[ ! $output =~ --token\ ([^[:space:]]+) ]] || token=${BASH_REMATCH[1]}
    done
  done 3< <(readme console)
}

plain_compose() { on "$1" "${RUNTIME[$1]}" compose --progress quiet "${@:2}"; } # HOST ARGUMENT...

# start_plain_project OPTIONS: starts the same services with plain Compose, in a network with these driver options.
start_plain_project() {
  use_project root "services:
  web: {image: nginx, networks: [shop], ports: ['8080:80'], restart: always}
  db: {image: redis, networks: [shop], restart: always}
networks:
  shop: {name: shop, driver: ipvland, ipam: {driver: ipvland}, driver_opts: {$1}}"
  plain_compose h1 up -d db
  plain_compose h2 up -d web
  plain_compose h3 up -d web
}
