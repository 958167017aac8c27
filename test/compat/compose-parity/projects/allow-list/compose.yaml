# nginx admits one service, whose name it resolves when it starts.
services:
  gateway:
    image: registry:5000/app:1
    command: [serve, 'echo "version ${VERSION:-1}"; get http://admin']
    ports: ['8102:80']
    deploy: { placement: { constraints: [node.hostname == h2] } }
  stranger:
    image: registry:5000/app:1
    command: [serve, 'get http://admin']
    ports: ['8103:80']
  admin:
    image: registry:5000/library/nginx:latest
    command:
      - sh
      - -ec
      - |
        nslookup -type=a gateway. | sed -n 's/^Address: \([0-9.]*\)$$/allow \1;/p' >/tmp/allow.conf
        echo admitted >/tmp/index.html
        mkdir -p /var/lib/nginx
        exec nginx -g 'daemon off;'
    volumes: ['./nginx.conf:/etc/nginx/nginx.conf:ro']
    depends_on: [gateway]
    deploy: { placement: { constraints: [node.hostname == h3] } }
