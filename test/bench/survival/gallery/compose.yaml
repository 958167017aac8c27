# An ordinary project. It has no health check, no timeout and no setting for a cluster, except for the labels of Tallship's README.
name: gallery

x-app: &app
  build: .
  restart: unless-stopped
  environment:
    DATABASE_URL: postgresql://postgres:example@db/postgres
  depends_on: [db, redis]

services:
  nginx:
    image: nginx
    restart: unless-stopped
    volumes: ['./nginx.conf:/etc/nginx/nginx.conf:ro', 'uploads:/uploads:ro']
    depends_on: [app]
    labels:
      tallship.domain: hello.example.org
      tallship.domain.port: '80'

  app:
    <<: *app
    command: gunicorn --bind :8000 --threads 4 app:web
    volumes: ['uploads:/uploads']

  worker:
    <<: *app
    command: python3 -c 'import app; app.work()'

  redis:
    image: redis
    restart: unless-stopped
    volumes: ['jobs:/data']

  db:
    image: postgres:15
    restart: unless-stopped
    environment:
      POSTGRES_PASSWORD: example
    volumes: ['data:/var/lib/postgresql/data']

volumes:
  data: &replicated
    labels:
      tallship.copies: '2'
      tallship.failover: auto
  jobs: *replicated
  uploads: *replicated
