services:
  app:
    ports: ['${PORT}:80']
