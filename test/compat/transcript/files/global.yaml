services:
  app:
    deploy: { mode: global }
