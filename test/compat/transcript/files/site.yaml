services:
  app:
    command: nc -ll -p 8000 -e sh /site
    environment:
      STATUS: ${STATUS:-200}
    configs: [site]
    labels: { tallship.domain: site.test, tallship.domain.port: '8000' }
    # The start period shortens the time in which a new task may answer with errors.
    healthcheck: { test: 'true', start_period: 1s, interval: 1s, retries: 1 }
configs:
  site: { file: site.sh }
