# The scenarios of tests/package/install. They run in a disposable overlay, in which systemctl only records its calls.
# shellcheck shell=bash disable=SC2016 # other programs expand the quoted text

FILES=/run/files CONFIG=/etc/ipvland/ipvland.conf
# shellcheck source=tests/helpers.sh
. $FILES/helpers.sh
trap print_failure ERR

# mock PROGRAM COMMANDS
mock() { printf '#!/bin/sh\n%s\n' "$2" > "/run/mocks/$1" && chmod +x "/run/mocks/$1"; }

# Prints and clears the recorded calls that change the service.
service_calls() { sed 's/--quiet //; s/\.service//; /^is-/d' /run/calls | paste -sd, && : > /run/calls; }

prepare_system() {
  mkdir -p /run/mocks /run/systemd/system
  mock systemctl 'echo "$*" >> /run/calls'
  mock dotnet 'echo "The SDK must not be needed." >&2; exit 1'
  : > /run/calls
  ip link set lo up
  # The machine may have an installation of its own. Systems that use RPM have no deb-systemd-invoke.
  rm -rf /{etc,var/lib}/ipvland /usr{,/local}/{bin/ipvlan{d,ctl},{lib,libexec,share/doc}/ipvland} /opt/cni \
    {/etc,/usr/lib}/systemd/system/ipvland.service /usr/bin/deb-systemd-invoke
}

unpack() { tar -xf $FILES/ipvland.tar && ARCHIVE=$(echo "$PWD"/ipvland_*); }

# Starts the program that the unit names, and sends it a request.
expect_working_daemon() { # UNIT
  local program
  program=$(sed -n 's/^ExecStart=//p' "$1")
  "$program" > daemon.log 2>&1 &
  INTERVAL=0.1 TIMEOUT=60 eventually grep ^ready daemon.log || { cat daemon.log; false; }
  prints '[]' ipvlanctl network ls --format json
  kill $!
  wait $!
}

test_archive_installs_and_is_removed() {
  unpack
  (umask 077 && "./${ARCHIVE##*/}/install")
  prints 'daemon-reload,enable ipvland,restart ipvland' service_calls
  rm -r "$ARCHIVE"
  prints 600 stat -c %a $CONFIG
  prints '' find /usr/local/{libexec,lib,share/doc}/ipvland ! -perm -o+r
  contains supportedVersions env CNI_COMMAND=VERSION /opt/cni/bin/ipvland <<< '{}'
  contains api_version /usr/local/lib/netavark/ipvland info
  grep -q '^# Release notes' /usr/local/share/doc/ipvland/manual/releases.md
  grep -q 'alert:' /usr/local/share/doc/ipvland/monitoring/alerts.yml
  expect_working_daemon /etc/systemd/system/ipvland.service

  bash -ec "$(sed -n '/^### Remove an installation without/,$p' /usr/local/share/doc/ipvland/manual/install.md |
    sed -n '/^```sh/,/^```$/{/^```/!p}')"
  prints '' find /usr/local/{bin,lib,libexec,share/doc} /opt/cni /etc/systemd -maxdepth 2 -name 'ipvlan[dc]*'
  [ -e $CONFIG ]
  [ -e /var/lib/ipvland/journal.db ]
}

# Runs the previous release's installer, with stand-ins for its programs.
install_previous() {
  local program
  cp -r $FILES/previous .
  for program in ipvland ipvlanctl libe_sqlite3.so cni/ipvland netavark/ipvland; do
    install -D /bin/true "previous/out/bin/$program"
  done
  previous/host/install --built
}

test_archive_upgrades_the_previous_release_and_keeps_the_configuration() {
  local program
  unpack
  install_previous
  echo 'ipvland.log.level = INFO' >> $CONFIG
  cp $CONFIG edited
  "$ARCHIVE/install"
  cmp edited $CONFIG
  for program in /usr/local/{bin,lib/ipvland}/{ipvland,ipvlanctl}; do
    cmp "$program" "$ARCHIVE/bin/${program##*/}"
  done
  expect_working_daemon /etc/systemd/system/ipvland.service
}

# Configures host h1 with a certificate for another name and without a role. Its CA is in the directory 'ca'.
configure_certificate_without_a_role() {
  ipvland certs --out ca unused > /dev/null
  openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=old -keyout /etc/ipvland/host.key |
    openssl x509 -req -CA ca/ca.pem -CAkey ca/ca.key -out /etc/ipvland/host.pem \
      -extfile <(echo extendedKeyUsage=serverAuth,clientAuth)
  rm "$(command -v openssl)" # hosts need not have it
  echo 'ipvland { host.name = h1
    security.tls { ca = /tmp/ca/ca.pem, certificate = /etc/ipvland/host.pem, key = /etc/ipvland/host.key } }' > $CONFIG
}

# expect_upgrade_to_need_roles DIRECTORY COMMAND...: puts the previous daemon into the directory of the installed
# programs. The command must then change nothing until the printed command has renewed the certificate.
expect_upgrade_to_need_roles() {
  local programs=$1
  shift
  cp -r $FILES/previous/daemon/. "$programs"
  configure_certificate_without_a_role
  ipvland check-config > /dev/null
  service_calls

  # This is the line of a running daemon's status if other hosts have no role.
  mock status 'echo "Certificates:  2 without a role (h2, h3). Run ipvlanctl doctor"'
  cp /run/mocks/status "$programs/ipvlanctl"
  expect_failure 'ipvland certs --out \. --renew --role host h2 h3' "$@"

  cp /bin/false "$programs/ipvlanctl"
  if "$@" 2> stopped; then false; fi
  not grep -E 'start|stop' /run/calls
  cmp $FILES/previous/daemon/ipvland "$programs/ipvland"
  (cd ca && grep '^ *ipvland certs' ../stopped | sh -e)
  cp ca/h1.pem /etc/ipvland/host.pem
  cp ca/h1.key /etc/ipvland/host.key
  "$@"
  contains 'restart ipvland' service_calls
  ipvland check-config > /dev/null
}

test_archive_stops_while_a_certificate_has_no_role() {
  unpack
  install_previous
  expect_upgrade_to_need_roles /usr/local/libexec/ipvland "$ARCHIVE/install"
}

test_archive_stops_while_a_removed_or_misread_setting_is_in_use() {
  unpack
  install_previous
  cp -r $FILES/previous/daemon/. /usr/local/libexec/ipvland
  cp /bin/false /usr/local/libexec/ipvland/ipvlanctl
  echo 'ipvland.addresses.rest = ""' > $CONFIG
  expect_failure "Rename 'rest' to 'cooldown'" "$ARCHIVE/install"
  cmp $FILES/previous/daemon/ipvland /usr/local/libexec/ipvland/ipvland
  echo 'ipvland.addresses.cooldown = 5' > $CONFIG
  expect_failure 'does not start with these values' "$ARCHIVE/install"
  echo 'ipvland.addresses.cooldown = 5s' > $CONFIG
  mkdir -p /etc/systemd/system/ipvland.service.d
  echo Environment=IPVLAND_ADDRESSES_REST=10s > /etc/systemd/system/ipvland.service.d/old.conf
  expect_failure IPVLAND_ADDRESSES_REST "$ARCHIVE/install"
  rm /etc/systemd/system/ipvland.service.d/old.conf
  "$ARCHIVE/install"
}

test_archive_stops_over_a_version_before_1_2() {
  unpack
  install_previous
  mock old 'echo 1.1.1+d3dc6df5234f'
  cp /run/mocks/old /usr/local/libexec/ipvland/ipvland
  expect_failure 'Upgrade every host to 1.2 first' "$ARCHIVE/install"
  cmp /run/mocks/old /usr/local/libexec/ipvland/ipvland
}

test_printed_openssl_commands_renew_a_certificate_of_an_rsa_ca() {
  unpack
  install_previous
  mock status 'echo "Certificates:  1 without a role (h1). Run ipvlanctl doctor"'
  cp /run/mocks/status /usr/local/libexec/ipvland/ipvlanctl
  openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=company -keyout ca.key -out ca.pem
  if "$ARCHIVE/install" 2> stopped; then false; fi
  sed -n '/^ *for h in/,/^ *done/p' stopped | sh -e
  echo "ipvland { host.name = h1
    security.tls { ca = $PWD/ca.pem, certificate = $PWD/h1.pem, key = $PWD/h1.key } }" > $CONFIG
  cp /bin/false /usr/local/libexec/ipvland/ipvlanctl
  "$ARCHIVE/install"
  ipvland check-config > /dev/null
}

test_debian_package_stops_while_a_certificate_has_no_role() {
  local dpkg=(dpkg --install --no-triggers '--force-confmiss,confold,downgrade,unsafe-io' "$FILES/ipvland.deb")
  "${dpkg[@]}"
  expect_upgrade_to_need_roles /usr/libexec/ipvland "${dpkg[@]}"
}

test_debian_package_keeps_the_data_when_it_is_purged() {
  dpkg --install --no-triggers --force-confmiss,confnew,downgrade,unsafe-io $FILES/ipvland.deb
  install -D /dev/null /var/lib/ipvland/journal.db
  # As after a switch to the archive.
  install -D /dev/null /etc/systemd/system/ipvland.service
  mkdir -p /etc/systemd/system/multi-user.target.wants
  ln -sf ../ipvland.service /etc/systemd/system/multi-user.target.wants/
  contains 'remain in /var/lib/ipvland' dpkg --purge --no-triggers ipvland
  [ -e /etc/systemd/system/multi-user.target.wants/ipvland.service ]
  [ -e /var/lib/ipvland/journal.db ]
  [ ! -e $CONFIG ]
}

test_archive_stops_while_a_purge_of_1_2_would_delete_its_data() {
  mkdir -p old/DEBIAN
  printf '%s\n' 'Package: ipvland' 'Version: 1.2.0' 'Architecture: all' 'Maintainer: -' 'Description: -' > old/DEBIAN/control
  printf '%s\n' '#!/bin/sh' '[ "$1" != purge ] || rm -rf /var/lib/ipvland /run/ipvland' > old/DEBIAN/postrm
  chmod +x old/DEBIAN/postrm
  dpkg-deb --build old old.deb && dpkg --install old.deb && dpkg --remove ipvland
  unpack
  expect_failure "Run 'rm /var/lib/dpkg/info/ipvland.postrm'" "$ARCHIVE/install"
  prints '' service_calls

  rm /var/lib/dpkg/info/ipvland.postrm
  "$ARCHIVE/install"
  expect_working_daemon /etc/systemd/system/ipvland.service
  dpkg --purge ipvland
  [ -e /var/lib/ipvland/journal.db ]
}

test_rpm_stops_while_a_certificate_has_no_role() {
  local rpm=(rpm --dbpath /tmp/rpmdb --nodeps --define "_install_script_path $PATH")
  "${rpm[@]}" --install $FILES/ipvland.rpm
  expect_upgrade_to_need_roles /usr/libexec/ipvland "${rpm[@]}" --reinstall $FILES/ipvland.rpm
}

test_archive_refuses_an_unsuitable_machine_without_changing_it() {
  unpack
  expect_failure "is for $(uname -m), but this machine is (i686|armv[78]l)" setarch linux32 "$ARCHIVE/install"
  mkdir noexec
  mount --bind -o noexec "$ARCHIVE" noexec
  expect_failure 'does not run here' bash noexec/install
  prints '' service_calls

  dpkg --install --no-triggers --force-confmiss,confnew,downgrade,unsafe-io $FILES/ipvland.deb
  service_calls
  expect_failure 'already installed as a package' "$ARCHIVE/install"
  prints '' service_calls
  [ ! -e /usr/local/libexec/ipvland ]
  [ ! -e /etc/systemd/system/ipvland.service ]
  dpkg --remove --no-triggers ipvland
  "$ARCHIVE/install"
}

test_removal_closes_published_ports_and_keeps_the_isolation() {
  dpkg --install --no-triggers --force-unsafe-io $FILES/ipvland.deb
  ip link add eth0 up type veth peer name lan
  ip link set lan up
  ip address add 192.0.2.1/24 dev eth0
  ip netns add web
  ipvland > daemon.log 2>&1 &
  INTERVAL=0.1 TIMEOUT=60 eventually grep ^ready daemon.log
  ipvlanctl network create -o nat=on -o parent=eth0 shop
  ipvlanctl endpoint join shop --netns /run/netns/web --publish 8080:80
  kill $!
  wait $!
  nft list ruleset > before
  dpkg --remove --no-triggers ipvland
  nft list ruleset > after
  grep -q 'dport 8080 dnat' before
  prints '' sed -n '/dport 8080/p' after
  grep -q 'chain forward' after
}

test_rpm_has_the_files_and_metadata_of_the_debian_package() {
  local rpm=(rpm --query --package "$FILES/ipvland.rpm")
  local metadata='Example <packages@example.org> https://example.org/ipv%20land'
  dpkg-deb --contents $FILES/ipvland.deb |
    awk '!/^d/ { sub(/vendor-completions/, "site-functions"); print substr($6, 2), $1, $2, $8 }' | sort > deb
  "${rpm[@]}" --queryformat '[%{FILENAMES} %{FILEMODES:perms} %{FILEUSERNAME}/%{FILEGROUPNAME} %{FILELINKTOS}\n]' |
    awk '$2 !~ /^d/' | sort | diff deb -
  prints "$CONFIG cn" awk NF==2 <("${rpm[@]}" --queryformat '[%{FILENAMES} %{FILEFLAGS:fflags}\n]' | grep -v ' d$')
  prints "$metadata $(uname -m)" "${rpm[@]}" --queryformat '%{PACKAGER} %{URL} %{ARCH}'
  prints "$metadata" dpkg-deb --show --showformat '${Maintainer} ${Homepage}' $FILES/ipvland.deb
  contains 'libc.so.6(GLIBC_2.' "${rpm[@]}" --requires
  grep -q ipvlanctl-support-bundle.1 deb
  grep -q monitoring/alerts.yml deb
}

# Debian's RPM database is empty, so the dependencies cannot be resolved.
test_rpm_scripts_start_restart_and_stop_the_service() {
  local rpm=(rpm --dbpath /tmp/rpmdb --nodeps --define "_install_script_path $PATH")
  "${rpm[@]}" --install $FILES/ipvland.rpm
  prints 'enable ipvland,daemon-reload,restart ipvland' service_calls
  expect_working_daemon /usr/lib/systemd/system/ipvland.service
  unpack
  expect_failure 'already installed as a package' "$ARCHIVE/install"

  # A reinstallation runs the scripts with the arguments of an upgrade.
  echo '# edited' >> $CONFIG
  "${rpm[@]}" --reinstall $FILES/ipvland.rpm
  prints 'daemon-reload,restart ipvland,daemon-reload' service_calls
  grep -qx '# edited' $CONFIG

  # A disabled service is restarted only if it is running.
  mock systemctl 'echo "$*" >> /run/calls; [ "$2" != is-enabled ]'
  "${rpm[@]}" --reinstall $FILES/ipvland.rpm
  prints 'daemon-reload,restart ipvland,daemon-reload' service_calls
  mock systemctl 'echo "$*" >> /run/calls; case $2 in is-*) false ;; esac'
  "${rpm[@]}" --reinstall $FILES/ipvland.rpm
  prints 'daemon-reload,daemon-reload' service_calls
  mock systemctl 'echo "$*" >> /run/calls; case $* in *is-enabled*) echo masked; false ;; esac'
  "${rpm[@]}" --reinstall $FILES/ipvland.rpm 2> warning
  grep -q 'old daemon is still running' warning
  prints 'daemon-reload,daemon-reload' service_calls

  "${rpm[@]}" --erase ipvland
  prints 'stop ipvland,daemon-reload' service_calls
  prints '' find /usr/{bin,lib,libexec,share/doc} -maxdepth 2 -name 'ipvlan[dc]*'
  grep -qx '# edited' $CONFIG.rpmsave
  [ -e /var/lib/ipvland/journal.db ]
}

commit() { git add . && git -c user.name=test -c user.email=test@example.org commit -qm change; }

# Creates a repository with only the release scripts, and enters it.
enter_repository() {
  cp -r $FILES/source . && cd source || return
  mkdir -p host/manual out/{bin,release}
  echo out > .gitignore
  echo '<Version>7.0.0</Version>' > Directory.Build.props
  printf '%s\n' '## 7.0.0 (unreleased)' '- See [DNS](dns.md#names).' '## 6.0.0' '- Old.' > host/manual/releases.md
  git init -q
  commit
}

test_release_refuses_unsuitable_input() {
  local build=(host/release/build --built --arch "$(dpkg --print-architecture)")
  enter_repository
  expect_failure "--url: '' is not a URL" "${build[@]}"
  build+=(--url https://example.org/ipvland)
  expect_failure "--maintainer: 'root' is not" "${build[@]}" --maintainer root
  build+=(--maintainer 'Example <packages@example.org>')
  mock dotnet 'echo 10.0.1'
  expect_failure "requires the .NET SDK .* selects 10.0.1\." "${build[@]}"
  mock dotnet "echo $(jq -r .sdk.version host/release/global.json)"

  expect_failure 'v7.0.1 does not match the version 7.0.0' "${build[@]}" --tag v7.0.1
  expect_failure 'does not name the current commit' "${build[@]}" --tag v7.0.0
  git tag v7.0.0
  expect_failure "no heading '## 7.0.0'" "${build[@]}" --tag v7.0.0

  touch new out/bin/for-tests-alone
  expect_failure 'uncommitted changes.*new' "${build[@]}"
  commit
  expect_failure 'built with fault injection' "${build[@]}"
  rm out/bin/for-tests-alone
  mock ipvland 'echo 7.0.0+0123456789ab'
  mv /run/mocks/ipvland out/bin
  expect_failure 'is 7.0.0\+0123456789ab, but the checkout is' "${build[@]}"
}

test_publish_uploads_only_a_checked_release() {
  local publish=(host/release/publish https://example.org/ipvland v7.0.0)
  enter_repository
  mock gh 'echo "$1 $2 $3 $4 $5"; cat'
  expect_failure 'does not contain version 7.0.0' "${publish[@]}"
  (cd out/release && echo chart > ipvland-7.0.0.tgz && sha256sum ./*.tgz > SHA256SUMS)
  expect_failure "no section '## 7.0.0'" "${publish[@]}"
  sed -i 's/ (unreleased)//' host/manual/releases.md
  prints "release create v7.0.0 out/release/SHA256SUMS out/release/ipvland-7.0.0.tgz
- See [DNS](https://example.org/ipvland/blob/v7.0.0/host/manual/dns.md#names)." "${publish[@]}"
  echo damaged > out/release/ipvland-7.0.0.tgz
  expect_failure 'do not match their checksums' "${publish[@]}"
  touch out/release/for-tests-alone
  expect_failure 'built with --unchecked-for-tests' "${publish[@]}"
}
