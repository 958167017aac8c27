services:
  cache:
    image: registry:5000/app:1
    command: redis-server --protected-mode no --save ''
    healthcheck: { test: redis-cli ping, start_period: 2m, start_interval: 1s }
  web:
    image: registry:5000/app:1
    command: [serve, 'echo "version ${VERSION:-1}, schema $$(redis-cli -h cache get schema)"']
    ports: ['8124:80']
    depends_on:
      cache: { condition: service_healthy }
  worker:
    image: registry:5000/app:1
    command: [serve, 'echo "worker ${VERSION:-1}"']
    ports: ['8125:80']
  tools:
    image: registry:5000/app:1
    entrypoint: [redis-cli, -h, cache]
    profiles: [tools]
