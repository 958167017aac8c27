services:
  web:
    image: registry:5000/app:1
    command: [serve, '[ -z "$$1" ] && echo hello || get "http://$$1"']
    ports: ['8113:80']
    deploy: { placement: { constraints: [node.hostname == h2] } }
