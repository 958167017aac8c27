# nginx resolves the name in proxy_pass only when it starts.
services:
  proxy:
    image: registry:5000/library/nginx:latest
    volumes: ['./nginx.conf:/etc/nginx/nginx.conf:ro']
    ports: ['8104:80']
    depends_on: [app]
    deploy: { placement: { constraints: [node.hostname == h2] } }
  app:
    image: registry:5000/app:1
    command: [serve, 'echo "version ${VERSION:-1}"']
    deploy: { placement: { constraints: [node.hostname == h3] } }
