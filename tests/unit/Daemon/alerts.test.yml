# Tests for the alert rules. Run with 'promtool test rules tests/unit/Daemon/alerts.test.yml'.
rule_files: [../../../host/monitoring/alerts.yml]
evaluation_interval: 1m
tests:
  - name: drift alert fires only on the host that has reconciler writes without commands
    interval: 1m
    input_series:
      - {series: 'ipvland_reconcile_writes_total{instance="h1", job="ipvland"}', values: '0+3x60'}
      - {series: 'ipvland_command_duration_seconds_count{instance="h1", job="ipvland", ipvland_command="Join"}', values: '7x60'}
      - {series: 'ipvland_reconcile_writes_total{instance="h2", job="ipvland"}', values: '0+3x60'}
      - {series: 'ipvland_command_duration_seconds_count{instance="h2", job="ipvland", ipvland_command="Join"}', values: '0+1x60'}
    alert_rule_test:
      - eval_time: 45m
        alertname: IpvlandDrift
        exp_alerts:
          - exp_labels: {severity: warning, instance: h1}
            exp_annotations:
              summary: another process keeps changing ipvland's links or routes on h1
              description: "ipvland reverts each change. Check for a script or a network manager ('ipvlanctl doctor')."

  - name: drift alert is silent during a slow rolling restart
    interval: 1m
    input_series:
      - {series: 'ipvland_reconcile_writes_total{instance="h1"}', values: '0+2x60'}
      - {series: 'ipvland_start_duration_seconds{instance="h2"}', values: '0.4x15 0.5x45'}
      - {series: 'ipvland_start_duration_seconds{instance="h3"}', values: '0.4x30 0.3x30'}
    alert_rule_test:
      - eval_time: 45m
        alertname: IpvlandDrift
        exp_alerts: []

  - name: alerts fire on the first rejected route and the first failed write, when the series is new
    interval: 1m
    input_series:
      - {series: 'ipvland_routes_rejected_total{instance="h1", ipvland_reason="not-owner"}', values: '_x20 1x60'}
      - {series: 'ipvland_journal_failures_total{instance="h1"}', values: '_x20 1x60'}
    alert_rule_test:
      - eval_time: 19m
        alertname: IpvlandRoutesRejected
        exp_alerts: []
      - eval_time: 22m
        alertname: IpvlandRoutesRejected
        exp_alerts:
          - exp_labels: {severity: warning, instance: h1, ipvland_reason: not-owner}
            exp_annotations:
              summary: "h1 rejects routes: not-owner"
              description: "The routes were ignored. Run 'ipvlanctl route ls' on the host for the sender and reason."
      - eval_time: 22m
        alertname: IpvlandJournalFailing
        exp_alerts:
          - exp_labels: {severity: critical, instance: h1}
            exp_annotations:
              summary: journal writes are failing on h1
              description: "All changes are rejected. Check the data disk or the registry database ('ipvlanctl status')."
      - eval_time: 40m
        alertname: IpvlandRoutesRejected
        exp_alerts: []
      - eval_time: 40m
        alertname: IpvlandJournalFailing
        exp_alerts: []

  - name: a duplicate address fires one alert without delay, however many hosts report it
    interval: 1m
    input_series:
      - {series: 'ipvland_addresses_duplicated{instance="h1"}', values: '0 0 2 0'}
      - {series: 'ipvland_addresses_duplicated{instance="h2"}', values: '0 0 2 0'}
    alert_rule_test:
      - eval_time: 1m
        alertname: IpvlandAddressDuplicated
        exp_alerts: []
      - eval_time: 2m
        alertname: IpvlandAddressDuplicated
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: 2 addresses are in use on several hosts
              description: "Traffic for such an address reaches only one of its containers. Run 'ipvlanctl status' on any host for the addresses and containers."
      - eval_time: 3m
        alertname: IpvlandAddressDuplicated
        exp_alerts: []

  - name: an expiring profile fires one alert until it is renewed
    interval: 1m
    input_series:
      - {series: 'ipvland_health_conditions{instance="h1", ipvland_code="profile-expiring"}', values: '1 0'}
      - {series: 'ipvland_health_conditions{instance="h2", ipvland_code="profile-expiring"}', values: '1 0'}
      - {series: 'ipvland_health_conditions{instance="h2", ipvland_code="disk"}', values: '1 1'}
    alert_rule_test:
      - eval_time: 0m
        alertname: IpvlandProfileExpiring
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: a client profile expires soon
              description: "'ipvlanctl status' names it. Run 'ipvlanctl access renew NAME', or revoke it if it is unused."
      - eval_time: 1m
        alertname: IpvlandProfileExpiring
        exp_alerts: []

  - name: IpvlandElectionsFrequent fires
    interval: 1m
    input_series:
      - {series: 'ipvland_registry_election{instance="h1"}', values: '1+1x7 8x30'}
    alert_rule_test:
      - eval_time: 20m
        alertname: IpvlandElectionsFrequent
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "the registry's leader has changed 7 times in 30 minutes"
              description: "Each election delays changes by seconds. Run 'ipvlanctl status' on the voters, and look for a slow disk or a broken path."

  - name: IpvlandElectionsFrequent is silent
    interval: 1m
    input_series:
      - {series: 'ipvland_registry_election{instance="h1"}', values: '1+1x3 4x40'}
    alert_rule_test:
      - eval_time: 20m
        alertname: IpvlandElectionsFrequent
        exp_alerts: []

  - name: IpvlandNoFailureTolerated fires
    interval: 1m
    input_series:
      - {series: 'ipvland_registry_failure_tolerance{instance="h1"}', values: '0x40'}
      - {series: 'ipvland_registry_voters{instance="h1"}', values: '3x40'}
    alert_rule_test:
      - eval_time: 20m
        alertname: IpvlandNoFailureTolerated
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "the registry would not survive the failure of another voter"
              description: "Run 'ipvlanctl cluster status' for the voter that is missing. Repair it, or add a host that can replace it."

  - name: IpvlandNoFailureTolerated is silent
    interval: 1m
    input_series:
      - {series: 'ipvland_registry_failure_tolerance{instance="h1"}', values: '0x40'}
      - {series: 'ipvland_registry_voters{instance="h1"}', values: '1x40'}
    alert_rule_test:
      - eval_time: 20m
        alertname: IpvlandNoFailureTolerated
        exp_alerts: []

  - name: IpvlandVoterLagging fires
    interval: 1m
    input_series:
      - {series: 'ipvland_registry_voter_lag{instance="h1", ipvland_host="h2"}', values: '500x40'}
    alert_rule_test:
      - eval_time: 20m
        alertname: IpvlandVoterLagging
        exp_alerts:
          - exp_labels: {severity: warning, instance: h1, ipvland_host: h2}
            exp_annotations:
              summary: "voter h2 lacks 500 entries of the registry's log"
              description: "It cannot take over until it has caught up. Run 'ipvlanctl doctor' on it, and check its disk."

  - name: IpvlandVoterLagging is silent
    interval: 1m
    input_series:
      - {series: 'ipvland_registry_voter_lag{instance="h1", ipvland_host="h2"}', values: '0x17 500 500 0x20'}
    alert_rule_test:
      - eval_time: 20m
        alertname: IpvlandVoterLagging
        exp_alerts: []

  - name: IpvlandDiskSlow fires
    interval: 1m
    input_series:
      - {series: 'ipvland_disk_latency_seconds{instance="h1"}', values: '2x40'}
    alert_rule_test:
      - eval_time: 20m
        alertname: IpvlandDiskSlow
        exp_alerts:
          - exp_labels: {severity: warning, instance: h1}
            exp_annotations:
              summary: "a journal commit on h1 takes 2s"
              description: "Joins are slow there, and on a voter so are elections. Move the data directory to a faster disk, or set ipvland.registry.may-vote = false."

  - name: IpvlandDiskSlow is silent
    interval: 1m
    input_series:
      - {series: 'ipvland_disk_latency_seconds{instance="h1"}', values: '0.01x40'}
    alert_rule_test:
      - eval_time: 20m
        alertname: IpvlandDiskSlow
        exp_alerts: []

  - name: IpvlandChangeNotInForce fires
    interval: 1m
    input_series:
      - {series: 'ipvland_changes_pending{instance="h1", ipvland_part="rules"}', values: '2x40'}
    alert_rule_test:
      - eval_time: 20m
        alertname: IpvlandChangeNotInForce
        exp_alerts:
          - exp_labels: {severity: warning, ipvland_part: rules}
            exp_annotations:
              summary: "the last change of the rules is not in force on 2 hosts"
              description: "Run 'ipvlanctl status' on any host for their names and the reason."

  - name: IpvlandChangeNotInForce is silent
    interval: 1m
    input_series:
      - {series: 'ipvland_changes_pending{instance="h1", ipvland_part="rules"}', values: '0x18 2 2 0x20'}
    alert_rule_test:
      - eval_time: 20m
        alertname: IpvlandChangeNotInForce
        exp_alerts: []

  - name: IpvlandConnectionsDenied fires
    interval: 1m
    input_series:
      - {series: 'ipvland_policy_denials{instance="h1", ipvland_state="denied"}', values: '3x40'}
    alert_rule_test:
      - eval_time: 20m
        alertname: IpvlandConnectionsDenied
        exp_alerts:
          - exp_labels: {severity: info, instance: h1, ipvland_state: denied}
            exp_annotations:
              summary: "h1 keeps denying 3 connections"
              description: "Run 'ipvlanctl policy denied' for the connections and the rules that would allow them."

  - name: IpvlandConnectionsDenied is silent
    interval: 1m
    input_series:
      - {series: 'ipvland_policy_denials{instance="h1", ipvland_state="audited"}', values: '3x40'}
    alert_rule_test:
      - eval_time: 20m
        alertname: IpvlandConnectionsDenied
        exp_alerts: []

  - name: IpvlandHandshakeMissing fires
    interval: 1m
    input_series:
      - {series: 'ipvland_wireguard_handshake_age_seconds{instance="h1", ipvland_host="h2"}', values: '+Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf'}
    alert_rule_test:
      - eval_time: 20m
        alertname: IpvlandHandshakeMissing
        exp_alerts:
          - exp_labels: {severity: critical, instance: h1, ipvland_host: h2}
            exp_annotations:
              summary: "h1 has no WireGuard session with h2"
              description: "Encrypted networks cannot reach that host. Run 'ipvlanctl status' for the UDP ports to allow."

  - name: IpvlandHandshakeMissing is silent
    interval: 1m
    input_series:
      - {series: 'ipvland_wireguard_handshake_age_seconds{instance="h1", ipvland_host="h2"}', values: '125x40'}
    alert_rule_test:
      - eval_time: 20m
        alertname: IpvlandHandshakeMissing
        exp_alerts: []

  - name: IpvlandDnsRelayFailing fires
    interval: 1m
    input_series:
      - {series: 'ipvland_dns_relay_failures_total{instance="h1"}', values: '0+30x40'}
      - {series: 'ipvland_dns_queries_total{instance="h1", ipvland_outcome="relayed"}', values: '0+100x40'}
    alert_rule_test:
      - eval_time: 20m
        alertname: IpvlandDnsRelayFailing
        exp_alerts:
          - exp_labels: {severity: warning, instance: h1}
            exp_annotations:
              summary: "more than a tenth of the DNS queries that h1 relays get no response"
              description: "Container names still resolve. Check the name servers in the containers' resolv.conf, and the path to them with 'ipvlanctl trace'."

  - name: IpvlandDnsRelayFailing is silent
    interval: 1m
    input_series:
      - {series: 'ipvland_dns_relay_failures_total{instance="h1"}', values: '0+1x40'}
      - {series: 'ipvland_dns_queries_total{instance="h1", ipvland_outcome="relayed"}', values: '0+100x40'}
    alert_rule_test:
      - eval_time: 20m
        alertname: IpvlandDnsRelayFailing
        exp_alerts: []

  - name: IpvlandDnsLimited fires
    interval: 1m
    input_series:
      - {series: 'ipvland_dns_queries_total{instance="h1", ipvland_outcome="limited"}', values: '0+9x40'}
    alert_rule_test:
      - eval_time: 20m
        alertname: IpvlandDnsLimited
        exp_alerts:
          - exp_labels: {severity: warning, instance: h1}
            exp_annotations:
              summary: "h1 drops DNS queries above its rate limit"
              description: "Find the client that sends them, or raise ipvland.dns.rate-limit."

  - name: IpvlandDnsLimited is silent
    interval: 1m
    input_series:
      - {series: 'ipvland_dns_queries_total{instance="h1", ipvland_outcome="limited"}', values: '9x40'}
    alert_rule_test:
      - eval_time: 20m
        alertname: IpvlandDnsLimited
        exp_alerts: []

  - name: IpvlandLeasesFailing fires
    interval: 1m
    input_series:
      - {series: 'ipvland_leases{instance="h1", ipvland_network="lan", ipvland_state="unrenewed"}', values: '2x40'}
    alert_rule_test:
      - eval_time: 20m
        alertname: IpvlandLeasesFailing
        exp_alerts:
          - exp_labels: {severity: warning, instance: h1, ipvland_network: lan, ipvland_state: unrenewed}
            exp_annotations:
              summary: "2 DHCP leases of network lan on h1 are unrenewed"
              description: "A container loses its address when its lease expires. Run 'ipvlanctl status' on the host, and check the DHCP server."

  - name: IpvlandLeasesFailing is silent
    interval: 1m
    input_series:
      - {series: 'ipvland_leases{instance="h1", ipvland_network="lan", ipvland_state="current"}', values: '2x40'}
    alert_rule_test:
      - eval_time: 20m
        alertname: IpvlandLeasesFailing
        exp_alerts: []

  - name: IpvlandSubnetFilling fires
    interval: 1m
    input_series:
      - {series: 'ipvland_subnet_used{instance="h1", ipvland_network="web", ipvland_subnet="10.1.0.0/24"}', values: '95x40'}
      - {series: 'ipvland_subnet_size{instance="h1", ipvland_network="web", ipvland_subnet="10.1.0.0/24"}', values: '100x40'}
    alert_rule_test:
      - eval_time: 20m
        alertname: IpvlandSubnetFilling
        exp_alerts:
          - exp_labels: {severity: warning, ipvland_network: web, ipvland_subnet: 10.1.0.0/24}
            exp_annotations:
              summary: "subnet 10.1.0.0/24 of network web is 95% full"
              description: "Remove unused endpoints, or add a subnet with 'ipvlanctl network update'."

  - name: IpvlandSubnetFilling is silent
    interval: 1m
    input_series:
      - {series: 'ipvland_subnet_used{instance="h1", ipvland_network="web", ipvland_subnet="10.1.0.0/24"}', values: '50x40'}
      - {series: 'ipvland_subnet_size{instance="h1", ipvland_network="web", ipvland_subnet="10.1.0.0/24"}', values: '100x40'}
    alert_rule_test:
      - eval_time: 20m
        alertname: IpvlandSubnetFilling
        exp_alerts: []

  - name: IpvlandServiceAddressUnserved fires
    interval: 1m
    input_series:
      - {series: 'ipvland_service_address_ready{instance="h1", ipvland_network="lan", ipvland_address="10.0.0.80"}', values: '0x40'}
    alert_rule_test:
      - eval_time: 20m
        alertname: IpvlandServiceAddressUnserved
        exp_alerts:
          - exp_labels: {severity: critical, ipvland_network: lan, ipvland_address: 10.0.0.80}
            exp_annotations:
              summary: "service address 10.0.0.80 has no ready member on a reachable host"
              description: "Run 'ipvlanctl status' on a host with a member for the reason, or start one."

  - name: IpvlandServiceAddressUnserved is silent
    interval: 1m
    input_series:
      - {series: 'ipvland_service_address_ready{instance="h1", ipvland_network="lan", ipvland_address="10.0.0.80"}', values: '0x40'}
      - {series: 'ipvland_service_address_ready{instance="h2", ipvland_network="lan", ipvland_address="10.0.0.80"}', values: '1x40'}
    alert_rule_test:
      - eval_time: 20m
        alertname: IpvlandServiceAddressUnserved
        exp_alerts: []

  - name: IpvlandServiceAddressFlapping fires
    interval: 1m
    input_series:
      - {series: 'ipvland_service_address_moves_total{instance="h1", ipvland_address="10.0.0.80"}', values: '1+1x40'}
    alert_rule_test:
      - eval_time: 20m
        alertname: IpvlandServiceAddressFlapping
        exp_alerts:
          - exp_labels: {severity: warning, ipvland_address: 10.0.0.80}
            exp_annotations:
              summary: "service address 10.0.0.80 keeps moving"
              description: "Each move resets its connections. Run 'ipvlanctl events --all-hosts' for the reasons."

  - name: IpvlandServiceAddressFlapping is silent
    interval: 1m
    input_series:
      - {series: 'ipvland_service_address_moves_total{instance="h1", ipvland_address="10.0.0.80"}', values: '1x10 2x30'}
    alert_rule_test:
      - eval_time: 20m
        alertname: IpvlandServiceAddressFlapping
        exp_alerts: []
