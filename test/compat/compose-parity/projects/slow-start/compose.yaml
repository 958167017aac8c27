# The first start takes longer than the health check's retries.
services:
  app:
    image: registry:5000/app:1
    restart: unless-stopped
    command: [sh, -c, 'echo started >>/data/log; sleep 12; echo ready >>/data/log; exec serve "cat /data/log"']
    volumes: ['data:/data']
    ports: ['8106:80']
    healthcheck: { test: [CMD, get, 'http://127.0.0.1'], interval: 3s, retries: 2, timeout: 60s }

volumes:
  data:
