services:
  app:
    command: nc -ll -p 80 -e echo welcome
    ports: ['8100:80']
    depends_on: [db]
    configs: [site]
  db:
    image: ${IMAGE}
    init: true
    volumes: ['data:/data']
    secrets: [password]
  debug:
    image: ${IMAGE}
    profiles: [debug]
volumes:
  data:
secrets:
  password: { file: image/text }
configs:
  site: { content: site }
