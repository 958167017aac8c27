# One proxy for two copies of a site. It creates the network that they join.
services:
  proxy:
    image: registry:5000/app:1
    command: [serve, 'get "http://$$1"']
    ports: ['8110:80']
    networks: [edge]

networks:
  edge: { name: webproxy }
