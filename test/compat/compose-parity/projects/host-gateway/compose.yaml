# A program runs on the host where the project is deployed.
services:
  app:
    image: registry:5000/app:1
    command: [serve, 'get http://host.docker.internal:8115/message; get http://worker']
    extra_hosts: ['host.docker.internal:host-gateway']
    ports: ['8114:80']
  worker:
    image: registry:5000/app:1
    command: [serve, 'get http://host.docker.internal:8115/message']
    extra_hosts: ['host.docker.internal:host-gateway']
