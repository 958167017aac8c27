# A network that names only its IPv6 subnet has IPv4 too.
services:
  client:
    image: registry:5000/app:1
    command:
      - serve
      - |
        get "http://[$$(address-of server aaaa)]/?aaaa"
        get "http://$$(address-of server)/?a"
    ports: ['8128:80']
    deploy: { placement: { constraints: [node.hostname == h2] } }
  server:
    image: registry:5000/app:1
    command:
      - serve
      - |
        source=$$(echo "$$REMOTE_ADDR" | tr -d '[]' | sed 's/^::ffff://')
        [ "$$source" = "$$(address-of client "$$1")" ] && echo "the source is the client's $$1 record"
    deploy: { placement: { constraints: [node.hostname == h3] } }

networks:
  default:
    enable_ipv6: true
    ipam: { config: [{ subnet: 'fd77::/64' }] }
