# The health check can never pass, because the image has no curl.
services:
  app:
    image: registry:5000/app:1
    restart: unless-stopped
    command: [sh, -c, 'echo started >>/data/log; exec serve "cat /data/log"']
    volumes: ['data:/data']
    ports: ['8107:80']
    healthcheck: { test: [CMD, curl, -f, 'http://localhost'], interval: 3s, retries: 2 }
  client:
    image: registry:5000/app:1
    command: [serve, 'get http://app']
    ports: ['8108:80']

volumes:
  data:
