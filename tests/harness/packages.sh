# Sourced by tests/run. Installs the Debian packages of the selected suites with one apt call.
# Entries have the form PACKAGE:PROOF (see need_packages in host/setup.sh).
# shellcheck shell=bash

# These build and check the lab kernel's NAT modules.
NAT_PACKAGES=(make:make flex:flex bison:bison bc:bc kmod:/sbin/depmod xz-utils:xz nftables:/usr/sbin/nft)

# may_select PATTERN: succeeds if no test names were given, or if one of them matches the lowercase pattern.
may_select() { [[ -z ${ARGUMENTS[*]} || ${ARGUMENTS[*],,} =~ ^--|$1 ]]; }

has_slow_tests() { [[ ${ARGUMENTS[*]} = *--full* ]]; }

# Debian has no package of Traefik. tests/lab/Discovery looks for it in this directory.
TRAEFIK_PREFIX=${XDG_CACHE_HOME:-$HOME/.cache}/ipvland/traefik

need_traefik() {
  local prefix=$TRAEFIK_PREFIX
  [ ! -x "$prefix/bin/traefik" ] || return 0
  command -v micromamba > /dev/null || return 1
  rm -rf "$prefix"
  (doing "Fetching Traefik" "Failed to download Traefik" micromamba create -y -q -p "$prefix" -c conda-forge traefik=3)
}

install_packages() {
  install_debian_packages || return
  # Fetch these before the background jobs use micromamba. tests/lint/run reports what is missing.
  ! selected lint || (need_conda_program actionlint actionlint) || true
  ! selected lint || (need_node) || true
  if selected lab && may_select 'failover|discovery'; then
    need_traefik || say "Tests that need Traefik will be skipped. It is installed with micromamba."
  fi
  if selected lab && has_slow_tests && may_select 'rout|bgp'; then
    tests/lab/Routers/install.sh || say "Tests that need Debian 13's BIRD and FRR will be skipped."
  fi
}

install_debian_packages() {
  local required=() optional=() entry postgres=postgresql:/usr/lib/postgresql/15/bin/initdb
  local python=/usr/lib/python3/dist-packages
  local firewalls=(ufw:/usr/sbin/ufw firewalld:/usr/sbin/firewalld dbus-daemon:dbus-daemon)
  ! selected lint || required+=(shellcheck:shellcheck flake8:/usr/bin/flake8 mypy:/usr/bin/mypy
    "python3-sphinx:$python/sphinx" "python3-myst-parser:$python/myst_parser"
    "python3-sphinx-rtd-theme:$python/sphinx_rtd_theme")
  ! selected native "${ROOT_SUITES[@]}" ||
    required+=(gcc:cc libc6-dev:/usr/include/stdio.h zlib1g-dev:/usr/include/zlib.h)
  ! selected "${ROOT_SUITES[@]}" ||
    required+=(iproute2:ip iputils-ping:ping procps:ps util-linux:nsenter jq:jq patchelf:patchelf)
  ! selected lab nat traffic oracle mutations e2e runtimes || required+=(mmdebstrap:mmdebstrap)
  ! selected oracle || required+=(python3:/usr/bin/python3 busybox-static:/usr/bin/busybox
    iptables:/usr/sbin/iptables nftables:/usr/sbin/nft)
  ! selected lab traffic mutations || optional+=("${NAT_PACKAGES[@]}" iptables:/usr/sbin/iptables)
  ! selected e2e runtimes install || required+=(dpkg-dev:dpkg-deb help2man:help2man binutils:readelf)
  ! selected install || required+=(rpm:rpmbuild nftables:/usr/sbin/nft)
  ! selected control mutations guards || required+=(e2fsprogs:/sbin/mkfs.ext4 nftables:/usr/sbin/nft patch:patch)

  # Only 'cluster' needs these, but names and --full select its tests in 'unit' too.
  ! selected unit cluster lab control || optional+=("$postgres")
  ! selected unit cluster || optional+=(prometheus:/usr/bin/promtool zsh:zsh)
  ! selected kubernetes || optional+=(containerd:containerd runc:runc openssl:openssl curl:curl
    containernetworking-plugins:/usr/lib/cni/loopback)
  ! selected web ||
    optional+=(chromium:/usr/bin/chromium fonts-dejavu-core:/usr/share/fonts/truetype/dejavu/DejaVuSans.ttf
      iproute2:ip nftables:/usr/sbin/nft)
  ! selected nat || optional+=(podman:podman crun:crun bind9-dnsutils:/usr/bin/dig dnsmasq-base:/usr/sbin/dnsmasq)
  ! selected traffic || optional+=("${firewalls[@]}")
  ! selected lab traffic || optional+=(busybox-static:/usr/bin/busybox)
  if selected lab; then
    ! has_slow_tests || ! may_select 'docker|migrat' ||
      optional+=(docker.io:/usr/sbin/dockerd docker-compose:/usr/bin/docker-compose)
    ! may_select 'cni|podman' || optional+=(containernetworking-plugins:/usr/lib/cni/host-local podman:podman crun:crun)
    ! may_select 'dns|slaac' || optional+=(bind9-dnsutils:/usr/bin/dig dnsmasq-base:/usr/sbin/dnsmasq)
    ! has_slow_tests || ! may_select dns ||
      optional+=(unbound:/usr/sbin/unbound musl-tools:/usr/bin/musl-gcc golang-go:/usr/bin/go nginx:/usr/sbin/nginx
        libc-ares-dev:/usr/include/ares.h)
    ! may_select 'failover|discovery|operator' || optional+=(curl:curl bind9-dnsutils:/usr/bin/dig
      dnsmasq-base:/usr/sbin/dnsmasq prometheus:/usr/bin/prometheus)
    ! may_select 'dhcp|lease' || optional+=(dnsmasq-base:/usr/sbin/dnsmasq isc-dhcp-server:/usr/sbin/dhcpd)
    ! has_slow_tests || ! may_select 'dhcp|lease|kea' ||
      optional+=(kea-dhcp4-server:/usr/sbin/kea-dhcp4 bind9-dnsutils:/usr/bin/dig)
    ! has_slow_tests || ! may_select firewall || optional+=("${firewalls[@]}")
    ! may_select 'rout|bgp' || optional+=(bird2:/usr/sbin/bird frr:/usr/lib/frr/bgpd)
    ! may_select wireguard || optional+=(wireguard-go:wireguard-go wireguard-tools:wg)
  fi

  without_services need_packages "${required[@]}" "${optional[@]}" 2> /dev/null && return
  # One unavailable package fails the whole call, so install the optional ones separately.
  without_services need_packages "${required[@]}" || return
  for entry in "${optional[@]}"; do
    without_services need_packages "$entry" || say "Tests that need ${entry%%:*} will be skipped."
  done
}
