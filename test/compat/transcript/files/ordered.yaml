services:
  app:
    depends_on:
      db: { condition: service_healthy }
  db:
    image: ${IMAGE}
    init: true
    healthcheck: { test: 'test -e /ready', interval: 1s, start_period: 10m, start_interval: 1s }
