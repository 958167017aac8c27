# The migration waits for a healthy database, and the app for the migration. Neither retries.
x-client: &client
  image: registry:5000/library/postgres:15
  environment: { PGHOST: db, PGUSER: postgres, PGPASSWORD: secret }

services:
  db:
    image: registry:5000/library/postgres:15
    environment: { POSTGRES_PASSWORD: secret }
    volumes: ['data:/var/lib/postgresql/data']
    stop_signal: SIGINT
    healthcheck: { test: pg_isready -h 127.0.0.1 -U postgres, start_period: 2m, start_interval: 1s }
    deploy: { placement: { constraints: [node.hostname == h2] } }
  migrate:
    <<: *client
    command:
      - psql
      - -c
      - create table if not exists versions (n int primary key); insert into versions values (${VERSION:-1}) on conflict do nothing
    depends_on:
      db: { condition: service_healthy }
  app:
    <<: *client
    init: true
    command:
      - sh
      - -ec
      - |
        psql -Atc "select 'app ${VERSION:-1}, migrations ' || string_agg(n::text, ' ' order by n) from versions" >/tmp/index.html
        exec httpd -f -h /tmp
    ports: ['8105:80']
    depends_on:
      migrate: { condition: service_completed_successfully }
    deploy: { placement: { constraints: [node.hostname == h3] } }

volumes:
  data:
