services:
  front:
    image: registry:5000/app:1
    command: [serve, 'get http://back']
    ports: ['8112:80']
  back:
    image: registry:5000/app:1

networks:
  default: { name: gate, external: true }
