# Sourced by tests/kubernetes/run. The actions and checks that scenarios share.
# shellcheck shell=bash

report_failure() {
  [ "$BASH_SUBSHELL" = 0 ] || return 0
  local name
  print_failure
  for name in "$RIG"/disks/*; do save_logs "${name##*/}"; done
  kubectl get nodes,pods --all-namespaces --output wide || true
  { kubectl describe nodes; kubectl get events --all-namespaces; record .; } &> "$LOGS/cluster.log" || true
}

# Runs kubectl in ipvland's namespace.
system() { kubectl --namespace "${NAMESPACE:-kube-system}" "$@"; }

# ctl NODE ARGUMENT...: runs ipvlanctl for a node. It also works while the API server is down.
ctl() { on "$1" "$PWD/out/bin/ipvlanctl" "${@:2}"; }

record() { system get configmap ipvland-cluster --output 'jsonpath={.data.cluster\.json}' | jq -er "$1"; }

# leader NODE: prints the node that runs the registry, as NODE sees it.
leader() {
  ctl "$1" cluster status --format json |
    jq -er '(.registry | split("@")[-1]) as $address | .members[] | select(.address | endswith($address)) | .host'
}

# has_block NODE OWNER: succeeds if NODE knows a block of OWNER in the pod network.
has_block() {
  ctl "$1" network inspect pods --format json |
    jq -e --arg owner "$2" 'any(.. | objects; .block and .host == $owner)' > /dev/null
}

# manual START [ARGUMENT...]: runs the manual's command that starts with this text, for the rig's image.
manual() {
  local command
  command=$(grep -m 1 "^$1" host/manual/kubernetes.md)
  bash -eo pipefail -c "$command \"\$@\"" manual "${@:2}" &>> "$LOGS/manual.log"
}

apply_manifest() { manual 'sed .* kubectl apply'; }

wait_for_rollout() { system rollout status daemonset/ipvland --timeout 15m > /dev/null; }

# has_hosts NODE HOST...: succeeds if NODE knows a registry that lists exactly these hosts.
has_hosts() {
  query "$1" ".registry != \"\" and ([.members[].host] | sort | join(\" \")) == \"${*:2}\"" cluster status
}

has_voters() { query "$1" ".voters | length == $2" cluster status; } # NODE COUNT

# node_status NODE FIELD: ignores the exit code, which shows whether the node is healthy.
node_status() { { ctl "$1" status --format json || true; } | jq -er ".$2"; }

host_id() { node_status "$1" hostId; }

# create_pod NAME NODE: lets the scheduler place the pod, so that it runs only on a node without taints.
create_pod() {
  kubectl run "$1" --image small:1 \
    --overrides "{ \"spec\": { \"nodeSelector\": { \"kubernetes.io/hostname\": \"$2\" } } }" > /dev/null
}

pod_address() { kubectl get pod "$1" --output 'jsonpath={.status.podIP}' | grep .; }

# run_pods PREFIX NODE...: starts the pod PREFIX-NODE on each node, and checks that all pods have distinct addresses.
run_pods() {
  local name pods=()
  for name in "${@:2}"; do
    create_pod "$1-$name" "$name"
    pods+=("pod/$1-$name")
  done
  kubectl wait --for condition=Ready --timeout "${TIMEOUT}s" "${pods[@]}" > /dev/null
  kubectl get pods --output json | jq -e '[.items[].status.podIP // empty] | length == (unique | length)' > /dev/null
}

# create_server NAME NODE [FILTER]: creates a pod with the label app=NAME, changed by a jq filter. Its port 8080 serves
# the client's address at /cgi-bin/peer, and 1 MB at /large.
create_server() {
  # shellcheck disable=SC2016 # expanded in the pod
  local script='busybox mkdir -p /www/cgi-bin; cd /www; busybox head -c 1000000 /dev/zero > large
    printf "#!/bin/sh\necho\necho \$REMOTE_ADDR\n" > cgi-bin/peer; busybox chmod +x cgi-bin/peer
    exec busybox httpd -f -p 0.0.0.0:8080'
  jq -n --arg name "$1" --arg node "$2" --arg script "$script" '{
    apiVersion: "v1", kind: "Pod", metadata: { $name, labels: { app: $name } },
    spec: { nodeSelector: { "kubernetes.io/hostname": $node }, terminationGracePeriodSeconds: 0,
      containers: [{ $name, image: "small:1", command: ["sh", "-c", $script] }] }
  } | '"${3:-.}" | kubectl create -f - > /dev/null
}

wait_for_pods() { kubectl wait --for condition=Ready --timeout "${TIMEOUT}s" pods --all > /dev/null; }

# fetch POD HOST: prints the address under which the server at HOST sees the pod.
fetch() { kubectl exec "$1" -- busybox timeout 5 busybox wget -qO- "http://$2:8080/cgi-bin/peer"; }

# admit_only SERVER CLIENT: applies a NetworkPolicy for the pods with these 'app' labels.
admit_only() {
  kubectl apply -f - > /dev/null << END
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: $1 }
spec:
  podSelector: { matchLabels: { app: $1 } }
  ingress: [{ from: [{ podSelector: { matchLabels: { app: $2 } } }] }]
END
}

# terminate NODE...: stops the machines and deletes their Nodes, as a cloud controller does.
terminate() {
  local name
  power_off "$@"
  kubectl delete node "$@" > /dev/null
  for name; do # The garbage collector would take a minute.
    kubectl delete pods --all-namespaces --field-selector "spec.nodeName=$name" --force &> /dev/null
  done
}

# expect_last_node NODE: checks that the node forgets all others within 20 s. Call it after 'terminate'.
expect_last_node() {
  local started=$SECONDS
  INTERVAL=0.5 eventually record "[.hosts[].name] == [\"$1\"]"
  step "$1 has forgotten the other nodes after $((SECONDS - started)) s"
  ((SECONDS - started <= 20))
  eventually has_hosts "$1" "$1"
}

has_taint() { kubectl get node "$1" --output 'jsonpath={.spec.taints[*].key}' | grep -w "node.kubernetes.io/$2"; }

# in_pod NODE POD COMMAND...: runs one of the machine's programs in the pod's network namespace.
in_pod() {
  local sandbox
  sandbox=$(ctl "$1" endpoint inspect "default/$2" --format json | jq -er '.. | .sandbox? // empty')
  on "$1" nsenter --net="$sandbox" "${@:3}"
}

# Prints the directory with the previous release's manifest and chart.
previous_installation() { echo "$(tests/upgrade/previous --source)/host/kubernetes"; }

# Adds the image that the previous release installs: the current one with that release's programs.
add_previous_image() {
  local programs version root=$RIG/previous
  programs=$(tests/upgrade/previous --native)
  version=$("$programs/ipvland" --version)
  mkdir "$root"
  read_image "$(read_image manifest.json | jq -r '.[].Layers[]')" | tar -xz -C "$root"
  rm -rf "$root"/usr/share/dotnet "$root"/usr/lib/ipvland/*
  cp "$programs"/{ipvland,ipvlanctl,libe_sqlite3.so} "$root/usr/lib/ipvland/"
  cp "$programs/ipvland-cni" "$root/usr/lib/cni/ipvland"
  add_image "ipvland:${version%+*}" "$root" '["ipvland"]'
}
