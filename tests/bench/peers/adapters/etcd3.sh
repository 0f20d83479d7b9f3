#!/bin/bash
# As etcd.sh, but with a member on each host and mutual TLS, like ipvland's three voters. Clients use their own host's
# member, and the first host leads, as it does for ipvland.
# shellcheck source=tests/bench/peers/adapters/lib.sh
. "$(dirname "$0")/lib.sh"
CERTIFICATE=$RIG_RUN/etcd.pem KEY=$RIG_RUN/etcd.key
export ETCDCTL_API=3 ETCDCTL_CACERT=$CERTIFICATE ETCDCTL_CERT=$CERTIFICATE ETCDCTL_KEY=$KEY

url() { echo "https://$(address "$1"):$2"; }
ctl() { timeout 5 ip netns exec "$(namespace "$1")" etcdctl --endpoints "$(url "$1" 2379)" "${@:2}"; }
read_status() { ctl "$1" endpoint status | cut -d , -f "$2" | tr -d ' '; }

prepare() {
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=etcd \
    -out "$CERTIFICATE" -keyout "$KEY" \
    -addext "subjectAltName=$(for host in $(hosts); do echo "IP:$(address "$host")"; done | paste -sd ,)"
}

start() {
  local side host tls=()
  for side in "" peer-; do
    tls+=("--${side}cert-file=$CERTIFICATE" "--${side}key-file=$KEY" "--${side}trusted-ca-file=$CERTIFICATE"
      "--${side}client-cert-auth")
  done
  spawn "$1" etcd etcd --name "h$1" --data-dir "$(folder "$1")/data" --log-level error "${tls[@]}" \
    --listen-client-urls "$(url "$1" 2379)" --advertise-client-urls "$(url "$1" 2379)" \
    --listen-peer-urls "$(url "$1" 2380)" --initial-advertise-peer-urls "$(url "$1" 2380)" \
    --initial-cluster "$(for host in $(hosts); do echo "h$host=$(url "$host" 2380)"; done | paste -sd ,)"
}

# The watcher starts here, because etcdctl gives up if the cluster is not yet complete.
ready() {
  ctl "$1" endpoint health || return 1
  [ "$(read_status "$1" 5)" != true ] || [ "$1" = 1 ] || ctl "$1" move-leader "$(read_status 1 2)"
  [ -e "$(folder "$1")/agent.pid" ] || PUMP_SELF=h$1 spawn "$1" agent bash -c \
    "etcdctl --endpoints $(url "$1" 2379) watch --prefix /r/ --rev 1 | $RIG_BIN/rtbatch -p 186 -d eth0 -P etcd"
  [ "$(read_status 1 5)" = true ]
}

announcer() {
  exec ip netns exec "$(namespace "$1")" /usr/bin/python3 "$RIG/src/grpc_announcer.py" etcd "$(address "$1"):2379" \
    "$(address "$1")" "h$1"
}

source_of_routes() { echo api; }

measured() {
  cat "$(folder "$1")/etcd.pid"
  [ ! -e "$(folder "$1")/agent.pid" ] || ps -o pid= --ppid "$(cat "$(folder "$1")/agent.pid")" || true
}

version() { etcd --version | head -1; }

main "$@"
