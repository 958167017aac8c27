# Docker runs the first health check after 15 minutes.
services:
  app:
    image: registry:5000/app:1
    ports: ['8109:80']
    healthcheck: { test: [CMD, get, 'http://127.0.0.1'], interval: 15m }
