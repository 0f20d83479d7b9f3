# Sourced after host/setup.sh by the tests that run Kubernetes programs.
# shellcheck shell=bash

has_kubernetes() {
  local program
  for program in kubelet kube-apiserver kubectl etcd helm coredns; do
    [ -x "${KUBERNETES:-${XDG_CACHE_HOME:-$HOME/.cache}/ipvland/kubernetes/bin}/$program" ] || return 1
  done
}

# Sets KUBERNETES to a directory with the programs, and downloads them if it has none.
need_kubernetes() {
  local prefix=${XDG_CACHE_HOME:-$HOME/.cache}/ipvland/kubernetes
  KUBERNETES=${KUBERNETES:-$prefix/bin}
  ! has_kubernetes || return 0
  command -v micromamba > /dev/null || fail "$KUBERNETES lacks some programs. Install micromamba, or set KUBERNETES" \
    "to a directory with the Kubernetes binaries, etcd, helm and coredns."
  KUBERNETES=$prefix/bin
  ! has_kubernetes || return 0
  rm -rf "$prefix"
  doing "Fetching Kubernetes" "Failed to download Kubernetes" micromamba create -y -q -p "$prefix" -c conda-forge \
    kubernetes-server=1.34 kubernetes-node=1.34 kubernetes-client=1.34 etcd kubernetes-helm coredns
}
