# Sourced by the scripts of this repository: what they need of the machine. Quiet unless something has to be done.
# shellcheck shell=bash

export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 DEBIAN_FRONTEND=noninteractive
# cloud-init and systemd services set no HOME, which the caches and the .NET SDK need.
export HOME=${HOME:-$(getent passwd "$(id -u)" | cut -d: -f6)}
RID=linux-$(uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/') # .NET's name for this machine
LAB_KERNEL=tests/lab/uml/umlab.sh
# what a lab kernel needs for tunnels between racks; others load it by themselves
TUNNEL_MODULES="sch_ingress cls_flower cls_matchall act_gact act_mirred act_tunnel_key"
# The modules for NAT and published ports, and for the iptables rules of Docker and firewalls.
NAT_MODULES="nft_chain_nat nft_nat nft_masq nft_redir nft_ct nft_fib_inet nft_reject_inet nf_conntrack_netlink nft_compat"
NAT_MODULES+=" xt_nat xt_MASQUERADE xt_addrtype xt_conntrack xt_tcpudp xt_comment xt_mark xt_multiport"
NAT_MODULES+=" act_ct act_skbedit cls_fw"
ENCRYPTION_MODULES="wireguard nft_fwd_netdev nft_numgen act_vlan"

say() { echo "$*"; }

fail() {
  echo "$*" >&2
  exit 1
}

# quietly MEANING COMMAND...: shows what a command said only if it failed.
quietly() {
  local meaning=$1 log
  shift
  log=$(mktemp)
  if ! "$@" > "$log" 2>&1; then
    cat "$log" >&2
    rm -f "$log"
    fail "$meaning (see above)."
  fi
  rm -f "$log"
}

# show_clock TEXT PID: prints the elapsed time until that process ends: every second on a terminal, otherwise every 30 s.
show_clock() {
  local started=$SECONDS next=30 elapsed
  while kill -0 "$2" 2> /dev/null; do
    elapsed=$((SECONDS - started))
    if [ -t 1 ]; then
      printf '\r%s, %d:%02d ' "$1" $((elapsed / 60)) $((elapsed % 60))
    elif [ $elapsed -ge $next ]; then
      printf '%s, %d:%02d\n' "$1" $((elapsed / 60)) $((elapsed % 60))
      next=$((elapsed - elapsed % 30 + 30))
    fi
    sleep 1 > /dev/null 2>&1 # It outlives a killed clock, and must not keep the caller's pipe open.
  done
}

# doing TEXT MEANING COMMAND...: as quietly, but prints the text and the elapsed time.
doing() {
  local text=$1 started=$SECONDS caller=$BASHPID failed="" clock
  shift
  [ -t 1 ] || say "$text"
  show_clock "$text" "$caller" &
  clock=$!
  (quietly "$@") || failed=1
  # With SIGTERM, a clock that has only just started could run the caller's EXIT trap.
  { kill -KILL "$clock" && wait "$clock"; } 2> /dev/null || true
  [ -z "$failed" ] || exit 1
  [ ! -t 1 ] || printf '\r%s: %d s     \n' "$text" $((SECONDS - started))
}

# Succeeds if out/bin has native programs without fault injection that are as new as the source.
has_native_programs() {
  [ -x out/bin/ipvlanctl ] && [ -x out/bin/ipvland ] && [ ! -e out/bin/ipvland.dll ] && [ ! -e out/bin/for-tests-alone ] &&
    [ -z "$(find actors host hocon persistence Directory.* \( -name obj -o -name bin \) -prune -o -type f -newer out/bin/ipvlanctl -print -quit)" ]
}

# programs_to_try: sets BIN to a folder with ipvland and ipvlanctl. Native ones, if there are some that are as new as the source;
# else such for the .NET that is installed here, which compile several times faster.
programs_to_try() {
  BIN=out/bin
  ! has_native_programs || return 0
  BIN=out/managed
  need_dotnet
  doing "Building ipvland and ipvlanctl" "Failed to build ipvland and ipvlanctl" build_managed_programs
  say "Using development builds, which are slower and larger. Run 'host/build' for native binaries (up to 15 minutes)."
}

# Builds both programs in one pass, and copies them into out/managed. The compiler skips analyzers, nullable analysis and
# documentation. The intermediate files are kept apart, so that no other build mistakes them for its own.
build_managed_programs() {
  local build=out/managed/build project
  mkdir -p $build
  echo '{"solution": {"path": "../../../IpvlanActors.sln", "projects":
    ["host/daemon/IpvlanActors.Daemon.csproj", "host/ctl/IpvlanActors.Ctl.csproj"]}}' > $build/programs.slnf
  # The compiler runs too briefly to profit from profiling, and collects garbage after 128 MiB (the value is hexadecimal).
  DOTNET_TieredPGO=0 DOTNET_gcServer=0 DOTNET_gcConcurrent=0 DOTNET_GCgen0size=8000000 \
    dotnet build $build/programs.slnf -c Release -v quiet --artifacts-path $build -p:PublishAot=false \
    -p:RunAnalyzers=false -p:Features=run-nullable-analysis=never -p:GenerateDocumentationFile=false \
    -p:EmbedUntrackedSources=false -p:ProduceReferenceAssembly=false || return
  for project in Ctl Daemon; do cp -R --remove-destination $build/bin/IpvlanActors.$project/release/. out/managed || return; done
}

need_root() {
  [ "$(id -u)" = 0 ] || fail "$1 requires root to create network links. Run the command again with sudo."
}

need_dotnet() {
  command -v dotnet > /dev/null || fail "The .NET 11 SDK is missing: https://dotnet.microsoft.com/download/dotnet/11.0"
  dotnet --version > /dev/null 2>&1 || fail "No installed .NET SDK satisfies global.json: $(dotnet --version 2>&1 | tail -1)"
}

# Other distributions also offer apt-get, but not Debian's package names.
has_apt() { [ -e /etc/debian_version ] && command -v apt-get > /dev/null; }

# need_packages PACKAGE:PROOF...: installs the packages whose proof (a command, or a file by its full path) is missing.
need_packages() {
  local missing=() proofs=() entry package proof
  for entry in "$@"; do
    package=${entry%%:*} proof=${entry#*:}
    case $proof in
      /*) [ ! -e "$proof" ] || continue ;;
      *) ! command -v "$proof" > /dev/null || continue ;;
    esac
    missing+=("$package") proofs+=("$proof")
  done
  [ ${#missing[@]} = 0 ] && return
  has_apt || fail "These programs or files are missing: ${proofs[*]}. Install them with this system's package manager." \
    "Debian's packages for them are: ${missing[*]}."
  [ "$(id -u)" = 0 ] || fail "These packages are missing: ${missing[*]}. Install them, or run this as root."
  say "Installing ${missing[*]}"
  apt-get -qq install -y --no-install-recommends "${missing[@]}" > /dev/null 2>&1 && return
  quietly "apt-get update failed" apt-get -qq update
  quietly "These packages could not be installed: ${missing[*]}" \
    apt-get -qq install -y --no-install-recommends "${missing[@]}"
}

# need_conda_program PROGRAM PACKAGE: adds a program that Debian lacks to PATH, from conda-forge unless it is installed.
# Returns 1 if that would require micromamba, which is missing.
need_conda_program() {
  local prefix=${XDG_CACHE_HOME:-$HOME/.cache}/ipvland/$1
  ! command -v "$1" > /dev/null || return 0
  if [ ! -x "$prefix/bin/$1" ]; then
    command -v micromamba > /dev/null || return 1
    rm -rf "$prefix"
    doing "Fetching $1" "Failed to download $1" micromamba create -y -q -p "$prefix" -c conda-forge "$2"
  fi
  PATH=$PATH:$prefix/bin
}

# Debian's Node.js is too old, so this takes conda-forge's unless version 26 or later is installed.
need_node() {
  local prefix=${XDG_CACHE_HOME:-$HOME/.cache}/ipvland/node-26 version
  version=$(node -p 'parseInt(process.versions.node)' 2> /dev/null) || version=0
  [ "$version" -lt 26 ] || return 0
  if [ ! -x "$prefix/bin/node" ]; then
    command -v micromamba > /dev/null || fail "Node.js 26 is missing. Install it, or micromamba."
    rm -rf "$prefix"
    doing "Fetching Node.js" "Failed to download Node.js" micromamba create -y -q -p "$prefix" -c conda-forge nodejs=26
  fi
  PATH=$prefix/bin:$PATH
}

# These validate the options --url and --maintainer, whose values are written into package metadata.
check_url() {
  [[ $1 =~ ^[a-z+]+://[^[:space:]\"\\]+$ ]] ||
    fail "$0: --url: '$1' is not a URL. Specify the repository, as in https://example.org/ipvland."
}

check_maintainer() {
  [[ $1 =~ ^[^\<\>[:cntrl:]]+\ \<[^\<\>@[:space:]]+@[^\<\>@[:space:]]+\>$ ]] ||
    fail "$0: --maintainer: '$1' is not a name with an address. Use the form 'Name <name@example.org>'."
}

# without_services COMMAND...: packages that it installs start no service.
without_services() {
  local policy=/usr/sbin/policy-rc.d made="" code=0
  [ -e $policy ] || { has_apt && [ "$(id -u)" = 0 ] && printf '#!/bin/sh\nexit 101\n' > $policy && chmod +x $policy && made=1; } || true
  ("$@") || code=$?
  [ -z "$made" ] || rm -f $policy
  return $code
}

# Those that ours is held against.
need_peers() {
  without_services need_packages bird2:/usr/sbin/bird frr:/usr/lib/frr/bgpd gobgpd:gobgpd etcd-server:etcd etcd-client:etcdctl jq:jq curl:curl \
    gcc:cc libc6-dev:/usr/include/stdio.h containernetworking-plugins:/usr/lib/cni/host-local \
    python3-grpcio:/usr/lib/python3/dist-packages/grpc/__init__.py
}

need_lab_kernel() {
  need_packages gcc:cc libc6-dev:/usr/include/stdio.h
  (need_packages patchelf:patchelf && quietly "Failed to install the User-Mode Linux kernel from the next Debian release" tests/lab/uml/install.sh) ||
    { say "Falling back to this release's slower kernel" && need_packages user-mode-linux:linux.uml; }
}

# Succeeds if the lab kernel translates a packet's destination and source.
lab_kernel_has_nat() {
  $LAB_KERNEL -t 120 -M "$NAT_MODULES" -- sh -ec '
    ip link set lo up
    ip route add default dev lo
    nft "table inet probe {
      chain out { type nat hook output priority 0; fib daddr type != local dnat ip to 127.0.0.1; }
      chain post { type nat hook postrouting priority 0; masquerade; }
    }"
    ping -c 1 -W 30 192.0.2.1' > /dev/null 2>&1
}

# Whether the running kernel makes ipvlan links, tried in a network namespace of its own that vanishes with the command.
kernel_has_ipvlan() {
  unshare --net sh -c '
    ip link add d0 type dummy && ip link add link d0 name d0.2 type vlan id 2 &&
    ip link add link d0 name i0 type ipvlan mode l3' > /dev/null 2>&1
}

kernel_has_macvlan() {
  unshare --net sh -c 'ip link add v0 type veth && ip link add link v0 type macvlan' > /dev/null 2>&1
}

# Succeeds if the running kernel supports NAT networks. The daemon needs no nft, so without it only the links are tried.
kernel_has_nat_networks() {
  kernel_has_macvlan || return
  command -v nft > /dev/null || return 0
  unshare --net nft 'table inet probe {
    chain pre { type nat hook prerouting priority 0; fib daddr type local ct state new redirect; }
    chain post { type nat hook postrouting priority 0; masquerade; }
  }' > /dev/null 2>&1
}
