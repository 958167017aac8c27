# Sentinel resolves the primary's name, but learns about replicas and other sentinels from their source addresses.
services:
  primary:
    image: registry:5000/app:1
    restart: 'no'
    command: redis-server --protected-mode no --repl-diskless-sync-delay 0
    deploy: { placement: { constraints: [node.hostname == h2] } }
  replica:
    image: registry:5000/app:1
    command: redis-server --protected-mode no --repl-diskless-sync-delay 0 --replicaof primary 6379
    depends_on: [primary]
    deploy: { placement: { constraints: [node.hostname == h3] } }
  sentinel1: &sentinel
    image: registry:5000/app:1
    command: sh -c 'cp /etc/sentinel.conf /data && exec redis-server /data/sentinel.conf --sentinel'
    volumes: ['./sentinel.conf:/etc/sentinel.conf:ro']
    depends_on: [primary, replica]
  sentinel2: *sentinel
  sentinel3: *sentinel
  app:
    image: registry:5000/app:1
    command: [serve, 'sh /app.sh "$$1"']
    volumes: ['./app.sh:/app.sh:ro']
    ports: ['8101:80']
