# Sets up the README's multi-host example on two hosts with Docker and one with Podman, for tests/package/hosts.
# shellcheck shell=bash

declare -A RUNTIME=([h1]=docker [h2]=docker [h3]=podman)
declare -A SOCKET=([h1]=docker.socket [h2]=docker.socket [h3]=podman.socket)
# shellcheck disable=SC2034 # the scenarios read it
declare -A CONTAINER=([h1]=root-db-1 [h2]=root-web-1 [h3]=root-web-1)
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

# prepare_host HOST [COMMAND]: the stand-ins for the README's images run COMMAND, or serve their host's name on port 80.
prepare_host() {
  local root=/run/hosts/$1/root command=${2:-echo $1 > index.html; exec busybox httpd -f} image
  on "$1" ip route add default via $GATEWAY
  rm -f "$root/etc/resolv.conf"
  printf 'search lan\nnameserver %s\n' $GATEWAY > "$root/etc/resolv.conf"
  echo '{"data-root": "/var/lib/docker-data"}' > "$root/etc/docker/daemon.json" # Docker's default firewall and bridge
  readme yaml > "$root/root/compose.yaml"
  on "$1" systemctl start "${SOCKET[$1]}"
  for image in nginx redis; do
    on "$1" "${RUNTIME[$1]}" import --change "CMD [\"sh\", \"-c\", \"$command\"]" \
      /trial/image.tar "docker.io/library/$image" &> /dev/null
  done
}

# Runs each line on the host in its prompt. The README's placeholders are taken from the output of 'cluster init'.
type_readme() {
  local prompt command output token
  while read -r -u 3 prompt command; do
    command=${command/192.0.2./10.0.0.}
    output=$(on "${prompt%$}" sh -c "${command/TOKEN/${token:-}}" 2>&1) || { echo "$prompt $command: $output"; false; }
    [[ ! $output =~ --token\ ([^[:space:]]+) ]] || token=${BASH_REMATCH[1]}
  done 3< <(readme console)
}
