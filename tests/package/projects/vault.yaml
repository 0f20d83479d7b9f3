# A closed network with fixed addresses and IPv6, a sidecar, a link, and a service that only a profile enables.
name: vault
x-hosts: [h1]
x-serve: &serve
  image: busybox
  stop_signal: KILL
  restart: always
  command: [sh, -c, 'echo "$$SAYS" > index.html; exec busybox httpd -f -p $$PORT']
services:
  client:
    <<: *serve
    environment: {SAYS: client, PORT: 80}
  safe:
    <<: *serve
    x-hosts: [h2]
    environment: {SAYS: safe, PORT: 80}
    networks:
      default: {ipv4_address: 172.30.0.10}
  sidecar:
    <<: *serve
    environment: {SAYS: sidecar, PORT: 81}
    network_mode: service:safe
  archive:
    <<: *serve
    x-hosts: [h3]
    restart: unless-stopped
    environment: {SAYS: archive, PORT: 80}
    networks:
      default: {ipv4_address: 172.30.0.20}
  reader:
    <<: *serve
    x-hosts: [h3]
    environment: {SAYS: reader, PORT: 80}
    links: ["archive:shelf"]
  tool:
    image: busybox
    profiles: [tools]
networks:
  default:
    driver: bridge
    driver_opts: {com.docker.network.bridge.name: br-vault, policy: closed, mtu: 1400}
    enable_ipv6: true
    ipam: {config: [subnet: 172.30.0.0/24, subnet: "fd00:30::/64"]}
x-allow:
  - {from: vault_default/client, to: vault_default/safe, ports: [80, 81]}
  - {from: vault_default/reader, to: vault_default/archive, ports: [80]}
