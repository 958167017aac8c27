# An app shares the network namespace of a gateway, as with a VPN client, and reads a secret.
services:
  gateway:
    image: registry:5000/app:1
    command: redis-server --bind 127.0.0.1 --save ''
    ports: ['8126:80']
    deploy: { placement: { constraints: [node.hostname == h2] } }
  app:
    image: registry:5000/app:1
    network_mode: service:gateway
    command: [serve, 'redis-cli ping; cat /run/secrets/token; get http://legacy-api']
    secrets: [token]
  api:
    image: registry:5000/app:1
    container_name: legacy-api
    deploy: { placement: { constraints: [node.hostname == h3] } }

secrets:
  token: { file: ./token }
