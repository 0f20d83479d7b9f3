# Prometheus alerting rules for ipvland. Load with rule_files; every name is checked against the daemon by the tests.
groups:
  - name: ipvland
    rules:
      - alert: IpvlandDown
        expr: up{job="ipvland"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "ipvland on {{ $labels.instance }} is not responding"
          description: "Running containers are unaffected, but no changes are possible. Run 'journalctl -u ipvland' on the host."
      - alert: IpvlandFenced
        expr: ipvland_fenced == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is fenced"
          description: "The host has stopped allocating addresses because its blocks may have been reassigned. Run 'ipvlanctl status' on it for the cause and the fix."
      - alert: IpvlandAddressDuplicated
        expr: max(ipvland_addresses_duplicated) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} addresses are in use on several hosts"
          description: "Traffic for such an address reaches only one of its containers. Run 'ipvlanctl status' on any host for the addresses and containers."
      - alert: IpvlandProblems
        expr: ipvland_problems > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} problems"
          description: "Run 'ipvlanctl status' on the host for details, and 'ipvlanctl doctor' for further checks."
      - alert: IpvlandRegistryUnknown
        expr: ipvland_registry_known == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot find the cluster registry"
          description: "Networks cannot be created. Containers can join until the host's address blocks are full. Run 'ipvlanctl status' to see which voters are unreachable, or whether the registry's database is down."
      - alert: IpvlandDatabaseAway
        expr: ipvland_database_away_seconds > 15
        labels: {severity: critical}
        annotations:
          summary: "the registry on {{ $labels.instance }} has not reached its database for {{ $value | humanizeDuration }}"
          description: "Running containers are unaffected, but creating networks and allocating address blocks will fail. Run 'ipvlanctl status' on the host to identify the database."
      - alert: IpvlandKernelRefuses
        expr: ipvland_kernel_refused > 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} kernel operations are failing on {{ $labels.instance }}"
          description: "The kernel does not match the desired state. Run 'ipvlanctl status' on the host for details."
      - alert: IpvlandDrift
        # Commands cause writes, and so does the restart of any host, which changes its start duration.
        expr: >-
          sum by (instance) (increase(ipvland_reconcile_writes_total[10m])) > 0
          unless on (instance) sum by (instance) (increase(ipvland_command_duration_seconds_count[10m])) > 0
          unless on () changes(ipvland_start_duration_seconds[10m]) > 0
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: "another process keeps changing ipvland's links or routes on {{ $labels.instance }}"
          description: "ipvland reverts each change. Check for a script or a network manager ('ipvlanctl doctor')."
      - alert: IpvlandNextHopDead
        expr: ipvland_hops_dead > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot reach {{ $value }} next hops"
          description: "Routes through them are withdrawn. Run 'ipvlanctl cluster status' on the host to see the peers."
      - alert: IpvlandHostSilent
        expr: ipvland_gossip_age_seconds > 60
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has had no contact with host {{ $labels.ipvland_host }} for {{ $value | humanizeDuration }}"
          description: "Its routes are kept while its next hops respond. If the host is permanently lost, run 'ipvlanctl cluster forget {{ $labels.ipvland_host }}'."
      # A counter series first appears with a nonzero value, which increase() misses. The 'unless' clause covers that.
      - alert: IpvlandRoutesRejected
        expr: increase(ipvland_routes_rejected_total[10m]) > 0 or (ipvland_routes_rejected_total unless ipvland_routes_rejected_total offset 10m) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} rejects routes: {{ $labels.ipvland_reason }}"
          description: "The routes were ignored. Run 'ipvlanctl route ls' on the host for the sender and reason."
      - alert: IpvlandJournalFailing
        expr: increase(ipvland_journal_failures_total[5m]) > 0 or (ipvland_journal_failures_total unless ipvland_journal_failures_total offset 5m) > 0
        labels: {severity: critical}
        annotations:
          summary: "journal writes are failing on {{ $labels.instance }}"
          description: "All changes are rejected. Check the data disk or the registry database ('ipvlanctl status')."
      - alert: IpvlandJournalSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(ipvland_journal_write_duration_seconds_bucket[10m]))) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "an fsync of {{ $labels.instance }}'s journal takes {{ $value | humanizeDuration }}"
          description: "Connecting a container waits for an fsync. Move the data directory to a dedicated disk."
      - alert: IpvlandDiskHung
        expr: ipvland_disk_latency_seconds > 30
        labels: {severity: critical}
        annotations:
          summary: "a journal write on {{ $labels.instance }} has not completed for {{ $value | humanizeDuration }}"
          description: "The host cannot connect containers or vote. Running containers are unaffected. Check the disk with 'dmesg'."
      - alert: IpvlandDiskFilling
        expr: ipvland_disk_free_bytes < 256 * 1024 * 1024
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanize1024 }}B left for the journal of {{ $labels.instance }}"
          description: "Free up disk space. A full disk blocks all changes, but no acknowledged change is lost."
      - alert: IpvlandClockWrong
        expr: abs(ipvland_clock_offset_seconds) > 2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the clock on {{ $labels.instance }} differs from the registry host's by {{ $value | humanizeDuration }}"
          description: "Clock skew affects only certificate validation and timestamps. Check NTP on both hosts."
      - alert: IpvlandCertificateEnding
        expr: ipvland_certificate_left_seconds < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "the certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "A host that joined with a token renews automatically, so run 'ipvlanctl status' on it to see why that fails. With certificate files, run 'ipvland certs --renew', copy them to the host and run 'ipvlanctl reload'."
      - alert: IpvlandProfileExpiring
        expr: max(ipvland_health_conditions{ipvland_code="profile-expiring"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "a client profile expires soon"
          description: "'ipvlanctl status' names it. Run 'ipvlanctl access renew NAME', or revoke it if it is unused."
      - alert: IpvlandElectionsFrequent
        expr: max(changes(ipvland_registry_election[30m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "the registry's leader has changed {{ $value }} times in 30 minutes"
          description: "Each election delays changes by seconds. Run 'ipvlanctl status' on the voters, and look for a slow disk or a broken path."
      - alert: IpvlandNoFailureTolerated
        expr: min(ipvland_registry_failure_tolerance < 1 and ipvland_registry_voters >= 3)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "the registry would not survive the failure of another voter"
          description: "Run 'ipvlanctl cluster status' for the voter that is missing. Repair it, or add a host that can replace it."
      - alert: IpvlandVoterLagging
        expr: ipvland_registry_voter_lag > 100
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "voter {{ $labels.ipvland_host }} lacks {{ $value }} entries of the registry's log"
          description: "It cannot take over until it has caught up. Run 'ipvlanctl doctor' on it, and check its disk."
      - alert: IpvlandDiskSlow
        expr: ipvland_disk_latency_seconds > 0.5
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "a journal commit on {{ $labels.instance }} takes {{ $value | humanizeDuration }}"
          description: "Joins are slow there, and on a voter so are elections. Move the data directory to a faster disk, or set ipvland.registry.may-vote = false."
      - alert: IpvlandChangeNotInForce
        expr: max by (ipvland_part) (ipvland_changes_pending) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the last change of the {{ $labels.ipvland_part }} is not in force on {{ $value }} hosts"
          description: "Run 'ipvlanctl status' on any host for their names and the reason."
      - alert: IpvlandConnectionsDenied
        expr: ipvland_policy_denials{ipvland_state="denied"} > 0
        for: 15m
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }} keeps denying {{ $value }} connections"
          description: "Run 'ipvlanctl policy denied' for the connections and the rules that would allow them."
      - alert: IpvlandHandshakeMissing
        expr: ipvland_wireguard_handshake_age_seconds > 180
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no WireGuard session with {{ $labels.ipvland_host }}"
          description: "Encrypted networks cannot reach that host. Run 'ipvlanctl status' for the UDP ports to allow."
      - alert: IpvlandDnsRelayFailing
        expr: sum by (instance) (rate(ipvland_dns_relay_failures_total[5m])) > 0.1 * sum by (instance) (rate(ipvland_dns_queries_total{ipvland_outcome="relayed"}[5m]))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "more than a tenth of the DNS queries that {{ $labels.instance }} relays get no response"
          description: "Container names still resolve. Check the name servers in the containers' resolv.conf, and the path to them with 'ipvlanctl trace'."
      - alert: IpvlandDnsLimited
        expr: sum by (instance) (rate(ipvland_dns_queries_total{ipvland_outcome="limited"}[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} drops DNS queries above its rate limit"
          description: "Find the client that sends them, or raise ipvland.dns.rate-limit."
      - alert: IpvlandLeasesFailing
        expr: ipvland_leases{ipvland_state!="current"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} DHCP leases of network {{ $labels.ipvland_network }} on {{ $labels.instance }} are {{ $labels.ipvland_state }}"
          description: "A container loses its address when its lease expires. Run 'ipvlanctl status' on the host, and check the DHCP server."
      - alert: IpvlandSubnetFilling
        expr: max by (ipvland_network, ipvland_subnet) (ipvland_subnet_used / ipvland_subnet_size) > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "subnet {{ $labels.ipvland_subnet }} of network {{ $labels.ipvland_network }} is {{ $value | humanizePercentage }} full"
          description: "Remove unused endpoints, or add a subnet with 'ipvlanctl network update'."
      - alert: IpvlandServiceAddressUnserved
        expr: max by (ipvland_network, ipvland_address) (ipvland_service_address_ready) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "service address {{ $labels.ipvland_address }} has no ready member on a reachable host"
          description: "Run 'ipvlanctl status' on a host with a member for the reason, or start one."
      - alert: IpvlandServiceAddressFlapping
        expr: sum by (ipvland_address) (increase(ipvland_service_address_moves_total[15m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "service address {{ $labels.ipvland_address }} keeps moving"
          description: "Each move resets its connections. Run 'ipvlanctl events --all-hosts' for the reasons."
