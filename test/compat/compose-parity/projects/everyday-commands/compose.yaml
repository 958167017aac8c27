services:
  web:
    image: registry:5000/app:1
    command: [sh, -c, 'echo "web is starting"; echo start >>/data/starts; exec serve "wc -l </data/starts"']
    environment: { GREETING: hello }
    volumes: ['data:/data']
    ports: ['8123:80']
    deploy: { placement: { constraints: [node.hostname == h2] } }
  cache:
    image: registry:5000/app:1
    command: redis-server --protected-mode no --save '' --loglevel warning
    deploy: { placement: { constraints: [node.hostname == h3] } }

volumes:
  data:
