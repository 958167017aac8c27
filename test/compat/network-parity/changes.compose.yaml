# The project of network-changes.test.ts. Docker Compose ignores the placement, which makes traffic cross hosts under Tallship.
name: parity

x-h1: &h1
  image: registry:5000/probe:1
  init: true
  deploy: { placement: { constraints: [node.hostname == h1] } }

x-h2: &h2
  <<: *h1
  deploy: { placement: { constraints: [node.hostname == h2] } }

services:
  client1: { <<: *h1, command: probe serve client1 }
  client2: { <<: *h2, command: probe serve client2 }
  metrics: { <<: *h2, command: probe serve metrics }
  first: { <<: *h1, command: probe serve first, cap_add: [NET_ADMIN, NET_RAW] }
  second: { <<: *h2, command: probe serve second, cap_add: [NET_ADMIN, NET_RAW] }

networks:
  default:
    enable_ipv6: true
    ipam: { config: [{ subnet: 10.92.0.0/24 }, { subnet: 'fd92::/64' }] }
