# Both copies put a service named "api" on the shared network. Docker searches a container's networks in the order of
# their names, so each copy finds its own only because "webproxy" comes last.
services:
  web:
    image: registry:5000/app:1
    command: [serve, 'for attempt in $$(seq 20); do get http://api; done | sort | uniq -c | xargs']
    networks:
      edge: { aliases: ['${COMPOSE_PROJECT_NAME}.example'] }
      default:
  api:
    image: registry:5000/app:1
    command: [serve, 'echo ${COMPOSE_PROJECT_NAME}']
    networks: [edge, default]

networks:
  edge: { name: webproxy, external: true }
