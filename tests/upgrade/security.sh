# Scenarios for the procedures in host/manual/security.md. All hosts run the current version.
# shellcheck shell=bash

# Moves an enrolled cluster, whose registry has left the first seed, to certificates from a new CA.
replace_ca() {
  local host
  start_enrolled_cluster NEW
  ctl h2 cluster promote
  ctl h2 cluster ca backup "$DATA/old-ca"
  ctl h2 access issue billing --out "$DATA/billing.ipvland"
  inside h2 "$NEW/ipvlanctl" --profile "$DATA/billing.ipvland" network ls
  check_containers
  start_pings

  step "Replace the CA"
  "$NEW/ipvland" certs --out "$DATA/new-ca" "${HOSTS[@]}"
  for host in "${HOSTS[@]}"; do stop "$host"; done
  echo 'ipvland.web.bind = "10.0.0.1"' >> "$DATA/h1.conf"
  for host in "${HOSTS[@]}"; do
    rm -r "$DATA/$host/cluster"
    configure_with_files "$host" "$DATA/new-ca" auto
    start "$host" NEW
  done
  wait_for_hosts
  use_cluster
  read_metrics_as_client new-ca
  expect_failure 'curl: \((22|35|52|55|56)\)' read_metrics_as_client old-ca # an HTTP error or a closed connection
  expect_failure unreachable inside h2 "$NEW/ipvlanctl" --profile "$DATA/billing.ipvland" network ls
}

# The client does not verify the host, so only the host can reject the connection.
read_metrics_as_client() { # CA
  "$NEW/ipvland" certs --out "$DATA/$1" --role reader monitor > /dev/null
  inside h2 curl --http1.1 --fail --silent --show-error --insecure --noproxy '*' --max-time 60 --output /dev/null \
    --cert "$DATA/$1/monitor.pem" --key "$DATA/$1/monitor.key" https://10.0.0.1:7440/metrics
}
