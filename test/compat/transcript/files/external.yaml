services:
  app:
    networks: [absent]
networks:
  absent: { external: true }
