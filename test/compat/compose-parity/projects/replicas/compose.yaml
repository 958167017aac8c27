# A proxy that looks its upstream up for each request reaches every replica, but nothing on another network.
services:
  proxy:
    image: registry:5000/library/nginx:latest
    volumes: ['./nginx.conf:/etc/nginx/nginx.conf:ro']
    ports: ['8122:80']
  web:
    image: registry:5000/app:1
    command: [serve, 'echo "$$(hostname) $$(get http://store)"']
    networks: [default, private]
    deploy: { replicas: 3 }
  store:
    image: registry:5000/app:1
    networks: [private]

networks:
  private: { internal: true }
