# Services talk through Unix sockets, in a plain volume and in a tmpfs volume.
services:
  app:
    image: registry:5000/app:1
    command: [serve, 'redis-cli -s /run/cache/socket ping; redis-cli -s /run/queue/socket ping']
    volumes: ['cache:/run/cache', 'queue:/run/queue']
    ports: ['8121:80']
  cache:
    image: registry:5000/app:1
    command: redis-server --port 0 --unixsocket /run/cache/socket
    volumes: ['cache:/run/cache']
  queue:
    image: registry:5000/app:1
    command: redis-server --port 0 --unixsocket /run/queue/socket
    volumes: ['queue:/run/queue']

volumes:
  cache:
  queue:
    driver_opts: { type: tmpfs, device: tmpfs }
