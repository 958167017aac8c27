services:
  app:
    deploy:
      labels: { tallship.behavior: swarm }
