# Sourced by tests/kubernetes/run. Starts and stops a control plane and nodes. All state is in files under $RIG, so
# that the functions also work in subshells.
# shellcheck shell=bash

# The control plane is also the nodes' router. It has the API server's ClusterIP, so nodes need no kube-proxy.
export RIG=$PWD/out/kubernetes/rig ROUTER=192.0.2.254
export TIMEOUT=${IPVLAND_WAIT_SECONDS:-600} INTERVAL=1.5 # allows for a heavily loaded machine

start_rig() {
  mount -t tmpfs tmpfs /run
  mkdir -p "$RIG"
  mount -t tmpfs tmpfs "$RIG"
  mkdir "$RIG"/{images,pids}
  export KUBECONFIG=$RIG/kubeconfig KUBECACHEDIR=$RIG/cache HELM_CACHE_HOME=$RIG/cache
  unset {HTTP,HTTPS}_PROXY {http,https}_proxy
  ip link set lo up
  ip link add lan address 02:00:00:00:00:fe up type bridge
  ip address add $ROUTER/24 dev lan
  ip address add 10.96.0.1/32 dev lan
  write_node_configuration
  ln -s "$IMAGE" "$RIG"/images/ipvland.tar
  IMAGE=$(read_image manifest.json | jq -r '.[].RepoTags[]') # as in the manual
  install -D /usr/bin/busybox "$RIG"/small/bin/busybox
  ln -s busybox "$RIG"/small/bin/sh
  add_image small:1 "$RIG"/small '["sh", "-c", "trap exit TERM; busybox sleep 1d & wait"]'
}

read_image() { tar -xOf "$RIG/images/ipvland.tar" "$1"; }

# add_image NAME DIRECTORY ENTRYPOINT: gives an image to the nodes that are powered on from now on.
add_image() (
  cd "$(mktemp -d -p "$RIG")" || exit
  tar -C "$2" -cf layer .
  jq -n --arg layer "sha256:$(sha256sum < layer | cut -d ' ' -f 1)" --argjson entrypoint "$3" \
    --arg architecture "$(dpkg --print-architecture)" '{
      os: "linux", $architecture, rootfs: { type: "layers", diff_ids: [$layer] },
      config: { Entrypoint: $entrypoint, Env: ["PATH=/bin:/usr/lib/ipvland:/usr/sbin"] } }' > config
  jq -n --arg name "$1" '[{ Config: "config", RepoTags: [$name], Layers: ["layer"] }]' > manifest.json
  tar --remove-files -cf "$RIG/images/${1/:/-}.tar" ./*
)

write_node_configuration() {
  # Containers get no cgroups.
  cat > "$RIG"/runc << 'END'
#!/bin/sh
exec runc --rootless=true "$@"
END
  chmod +x "$RIG"/runc
  cat > "$RIG"/containerd.toml << END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/small:1"
disable_apparmor = true
disable_cgroup = true
restrict_oom_score_adj = true
cni.bin_dir = "/opt/cni/bin"
containerd.runtimes.runc = { runtime_type = "io.containerd.runc.v2", options = { BinaryName = "$RIG/runc" } }
END
  cat > "$RIG"/kubelet.yaml << END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
clusterDNS: [10.96.0.10]
clusterDomain: cluster.local
resolvConf: ""
nodeStatusUpdateFrequency: 4s
# Nodes share the machine, so they must not manage its resources.
cgroupsPerQOS: false
enforceNodeAllocatable: []
evictionHard: { memory.available: 1Mi }
failCgroupV1: false
failSwapOn: false
imageGCHighThresholdPercent: 100
localStorageCapacityIsolation: false
protectKernelDefaults: true
END
}

start_control_plane() {
  kubectl config set-cluster rig --server https://$ROUTER --insecure-skip-tls-verify > /dev/null
  kubectl config set-credentials admin --token admin > /dev/null
  kubectl config set-context rig --cluster rig --user admin > /dev/null
  kubectl config use-context rig > /dev/null
  echo admin,admin,admin,system:masters > "$RIG"/users
  openssl ecparam -genkey -name prime256v1 -noout -out "$RIG"/accounts.key
  etcd --data-dir "$RIG"/etcd --log-level error &> "$LOGS/etcd.log" &
  start_api_server
  local common=(--kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0)
  kube-controller-manager "${common[@]}" --root-ca-file "$RIG"/tls/apiserver.crt &> "$LOGS/controllers.log" &
  kube-scheduler "${common[@]}" &> "$LOGS/scheduler.log" &
  eventually kubectl get serviceaccount default
}

start_api_server() {
  kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address $ROUTER --secure-port 443 \
    --cert-dir "$RIG"/tls --token-auth-file "$RIG"/users --authorization-mode RBAC --allow-privileged \
    --service-cluster-ip-range 10.96.0.0/16 --kubelet-preferred-address-types InternalIP \
    --service-account-issuer https://rig --service-account-key-file "$RIG"/accounts.key \
    --service-account-signing-key-file "$RIG"/accounts.key &>> "$LOGS/apiserver.log" &
  echo $! > "$RIG"/pids/apiserver
  disown
  eventually kubectl get --raw /readyz
}

stop_api_server() { kill -KILL "$(< "$RIG"/pids/apiserver)"; }

# power_on NODE...: the node nN gets the address 192.0.2.N.
power_on() {
  local name
  for name; do
    ip netns add "$name"
    ip link add "$name" master lan up type veth peer eth0 netns "$name" \
      address "$(printf 02:00:00:00:00:%02x "${name#n}")"
    ip netns exec "$name" sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
    ip -n "$name" -batch - << END
link set lo up
link set eth0 up
address add 192.0.2.${name#n}/24 dev eth0
route add default via $ROUTER
END
    nsenter --net="/run/netns/$name" unshare --mount --pid --uts --ipc --fork --kill-child --mount-proc \
      tests/kubernetes/node "$name" "192.0.2.${name#n}" &>> "$LOGS/$name.log" &
    echo $! > "$RIG/pids/$name"
    disown
  done
}

find_init() { pgrep --parent "$(< "$RIG/pids/$1")"; }

# on NODE COMMAND...
on() { nsenter --all --target "$(find_init "$1")" "${@:2}"; }

# power_off NODE...: the nodes keep their disks.
power_off() {
  local name init
  for name; do
    init=$(find_init "$name")
    ip link delete "$name"
    kill -KILL "$init"
    eventually test ! -e "/proc/$init"
    ip netns delete "$name"
    rm "$RIG/pids/$name"
    save_logs "$name"
  done
}

# wipe NODE: erases the disk of a node that is off.
wipe() { rm -rf --one-file-system "$RIG/disks/$1"; }

save_logs() {
  mkdir -p "$LOGS/$1"
  cp -r "$RIG/disks/$1"/var/log/pods/{kube-system_,network_}* "$LOGS/$1/" 2> /dev/null || true
}

open_shell() {
  start_control_plane
  power_on n1 n2 n3
  eventually kubectl get node n1 n2 n3
  say "The nodes n1, n2 and n3 have the images small:1 and $IMAGE, which is in \$IMAGE."
  say "Use kubectl, helm, and the functions in tests/kubernetes/README.md. The cluster ends with this shell."
  # shellcheck disable=SC2046 # one name per word
  export -f $(compgen -A function)
  exec bash
}
