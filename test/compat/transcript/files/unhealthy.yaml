services:
  app:
    healthcheck: { test: 'false', interval: 200ms, retries: 1 }
