services:
  app:
    deploy:
      labels: { tallship.allow-from: none, tallship.allow-to: 'external:443' }
