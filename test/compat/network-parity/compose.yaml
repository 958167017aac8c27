# Docker Compose ignores the placement, which makes traffic cross hosts under Tallship.
name: parity

x-h1: &h1
  image: registry:5000/probe:1
  init: true
  deploy: { placement: { constraints: [node.hostname == h1] } }

x-h2: &h2
  <<: *h1
  deploy: { placement: { constraints: [node.hostname == h2] } }

services:
  client:
    <<: *h1
    command: probe serve client
    networks: [front]
    ports: ['8700:7000', '8700:7000/udp']
  neighbour:
    <<: *h1
    command: probe serve neighbour
    networks: [front]
  server:
    <<: *h2
    command: probe serve server
    networks:
      front: { aliases: [api] }
      back: { priority: 1 }
    ports: ['8701:7000/udp']
  pool:
    <<: *h1
    command: probe serve pool
    networks: [back]
    deploy: { replicas: 2, placement: { constraints: [node.hostname == h1] } }
  tied:
    <<: *h1
    command: probe serve tied
    networks: [west, east]
  hidden:
    <<: *h1
    command: probe serve hidden
    networks: [closed]
  hub:
    <<: *h1
    command: probe serve hub
    networks:
      east: {}
      lan: { ipv4_address: $LAN_ADDRESS }
    ports: ['8702:7000']

networks:
  front:
    ipam: { config: [{ subnet: 10.91.0.0/24 }] }
  back:
    enable_ipv6: true
    ipam: { config: [{ subnet: 10.92.0.0/24 }, { subnet: 'fd92::/64' }] }
  closed:
    internal: true
    ipam: { config: [{ subnet: 10.93.0.0/24 }] }
  west:
    ipam: { config: [{ subnet: 10.94.0.0/24 }] }
  east:
    ipam: { config: [{ subnet: 10.95.0.0/24 }] }
  lan:
    driver: macvlan
    driver_opts: { parent: eth0 }
    ipam: { config: [{ subnet: 192.168.91.0/24, gateway: 192.168.91.1, ip_range: 192.168.91.56/29 }] }
