services:
  app:
    ports: [eighty]
