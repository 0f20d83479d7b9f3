# Runs connections.py in network namespaces, which are given by their paths.
# shellcheck shell=bash

declare -A CLIENT=() # process IDs by name

# serve NAMESPACE PORT [DENIED]
serve() {
  nsenter --net="$1" /usr/bin/python3 tests/upgrade/connections.py serve "${@:2}" &
  INTERVAL=0.2 eventually nsenter --net="$1" sh -c "ss -Hltn sport = $2 | grep ."
}

# open_connections NAME NAMESPACE ADDRESS PORT [DENIED]: starts a client with idle, busy and new connections.
open_connections() { start_client use "$@"; }

# hold_connections NAME NAMESPACE ADDRESS PORT [DENIED]: the same for a path that pauses, without new connections.
hold_connections() { start_client hold "$@"; }

start_client() {
  local command=$1
  shift
  eventually nsenter --net="$2" timeout 2 bash -c ": < /dev/tcp/$3/$4"
  nsenter --net="$2" /usr/bin/python3 tests/upgrade/connections.py "$command" "${@:3}" > "$LOGS/$1.connections" 2>&1 &
  CLIENT[$1]=$!
  INTERVAL=0.2 eventually grep connected "$LOGS/$1.connections"
}

# Ends all clients, and fails if one has lost a connection or the SYN of a new one.
close_connections() {
  local name
  for name in "${!CLIENT[@]}"; do
    if ! kill "${CLIENT[$name]}" || ! wait "${CLIENT[$name]}"; then
      tail -v "$LOGS/$name.connections"
      return 1
    fi
    echo "$name: $(tail -n 1 "$LOGS/$name.connections")"
  done
}
