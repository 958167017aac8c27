# A server identifies its client by a reverse lookup, as PostgreSQL and MySQL do. They share two networks.
services:
  client:
    image: registry:5000/app:1
    command: [serve, 'get http://server']
    ports: ['8127:80']
    networks: [front, back]
    deploy: { placement: { constraints: [node.hostname == h2] } }
  server:
    image: registry:5000/app:1
    environment: { LISTEN: '0.0.0.0:80' }
    command:
      - serve
      - |
        name=$$(nslookup "$$REMOTE_ADDR" | sed -n 's/.*name = //p')
        echo "$${name%%.*}"
        [ "$$(address-of "$$name")" = "$$REMOTE_ADDR" ] && echo confirmed
        [ "$$(address-of client)" = "$$REMOTE_ADDR" ] && echo 'same as the service name'
    networks: [back, front]
    deploy: { placement: { constraints: [node.hostname == h3] } }

networks:
  front:
  back:
