services:
  db:
    build: { context: ., target: db }
    restart: unless-stopped
    stop_grace_period: 2m
    environment:
      POSTGRES_PASSWORD: example
    volumes:
      - pgdata:/var/lib/postgresql/data
    deploy:
      placement:
        constraints: [node.role == worker]

  app:
    build: { context: ., target: app }
    init: true
    restart: unless-stopped
    environment:
      PGHOST: db
      PGUSER: postgres
      PGPASSWORD: example
    ports:
      - 8080:3000
    volumes:
      - /var/run/docker.sock:/var/run/docker.sock
    deploy:
      placement:
        # Tasks that mount the socket would all prefer the manager.
        max_replicas_per_node: 1

volumes:
  pgdata:
