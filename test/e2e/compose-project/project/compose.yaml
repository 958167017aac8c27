# Written for `docker compose up` on one machine: nothing in it is specific to a cluster.
services:
  db:
    image: postgres:15
    container_name: guestbook-db
    restart: unless-stopped
    environment:
      POSTGRES_PASSWORD: ${DB_PASSWORD}
      RELEASE: ${RELEASE:-1}
    volumes:
      - pgdata:/var/lib/postgresql/data
    healthcheck:
      test: pg_isready -h db -U postgres
      interval: 1s
      retries: 120

  migrate:
    image: postgres:15
    command: psql -v ON_ERROR_STOP=1 -f /schema.sql
    environment: &database
      PGHOST: guestbook-db
      PGUSER: postgres
      PGPASSWORD: ${DB_PASSWORD}
    volumes:
      - ./schema.sql:/schema.sql
    depends_on:
      db:
        condition: service_healthy

  app:
    build: .
    init: true
    restart: unless-stopped
    environment: *database
    depends_on:
      migrate:
        condition: service_completed_successfully

  web:
    image: nginx
    restart: unless-stopped
    volumes:
      - ./nginx.conf:/etc/nginx/nginx.conf:ro
      - ./html:/usr/share/nginx/html:ro
    labels:
      traefik.enable: true
      traefik.http.routers.web.rule: PathPrefix(`/`)
    depends_on: [app]

  proxy:
    image: traefik:v3
    container_name: traefik
    restart: unless-stopped
    command:
      - --providers.docker
      - --providers.docker.exposedByDefault=false
      - --entryPoints.web.address=:80
      - --global.checkNewVersion=false
      - --global.sendAnonymousUsage=false
    ports:
      - 8080:80
    volumes:
      - /var/run/docker.sock:/var/run/docker.sock:ro

volumes:
  pgdata:
