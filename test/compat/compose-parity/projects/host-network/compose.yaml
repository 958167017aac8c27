# Services on the host's network reach each other, and a published port, on the loopback address.
services:
  app:
    image: registry:5000/app:1
    network_mode: host
    environment: { LISTEN: '8117' }
    command: [serve, 'redis-cli -p 8118 ping; get http://127.0.0.1:8119']
  cache:
    image: registry:5000/app:1
    network_mode: host
    command: redis-server --bind 127.0.0.1 --port 8118
  api:
    image: registry:5000/app:1
    ports: ['127.0.0.1:8119:80']
