# Serves an app at https://$DOMAIN with a certificate that Traefik obtains and renews.
#   DOMAIN=app.example.org ACME_EMAIL=you@example.org tsctl stack deploy https
services:
  proxy:
    image: traefik:v3
    command:
      - --global.checknewversion=false
      - --log.level=INFO
      - --providers.docker.exposedbydefault=false
      - --providers.docker.network=proxy
      - --entrypoints.web.address=:80
      - --entrypoints.web.http.redirections.entrypoint.to=websecure
      - --entrypoints.websecure.address=:443
      - --entrypoints.websecure.asdefault=true
      - --entrypoints.websecure.http.tls.certresolver=acme
      - --certificatesresolvers.acme.acme.email=${ACME_EMAIL:?set it to your contact address for the certificate authority}
      - --certificatesresolvers.acme.acme.caserver=${ACME_SERVER:-https://acme-v02.api.letsencrypt.org/directory}
      - --certificatesresolvers.acme.acme.storage=/certificates/${ACME_FILE:-acme.json}
      - --certificatesresolvers.acme.acme.httpchallenge.entrypoint=web
    ports: ['80:80', '443:443']
    networks: [proxy]
    volumes:
      - /var/run/docker.sock:/var/run/docker.sock:ro
      - certificates:/certificates
    deploy:
      # Traefik instances cannot share certificates or answer each other's challenges.
      replicas: 1
      update_config: { order: stop-first }
      # Only a manager's socket shows the tasks of all nodes.
      placement: { constraints: [node.role == manager] }

  app:
    image: ${APP_IMAGE:-traefik/whoami}
    # Traefik requests the certificate when it sees the app, and port 80 must be reachable by then.
    depends_on: [proxy]
    init: true
    networks: [proxy]
    labels:
      traefik.enable: 'true'
      traefik.http.routers.app.rule: Host(`${DOMAIN:?set it to the domain name of the app}`)
      traefik.http.services.app.loadbalancer.server.port: ${APP_PORT:-80}
    deploy:
      replicas: 2
      update_config: { order: start-first }

networks:
  proxy:
    name: proxy

volumes:
  certificates:
