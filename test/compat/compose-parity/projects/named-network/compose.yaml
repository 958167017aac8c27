services:
  front:
    image: registry:5000/app:1
    command: [serve, 'get http://back']
    ports: ['8111:80']
    deploy: { placement: { constraints: [node.hostname == h2] } }

networks:
  default: { name: common }
