# A named volume that is a directory of the project.
services:
  reader:
    image: registry:5000/app:1
    command: [serve, 'get http://writer; cat /data/*']
    volumes: ['files:/data:ro']
    ports: ['8120:80']
  writer:
    image: registry:5000/app:1
    command: [serve, 'echo "from a container" >/data/b']
    volumes: ['files:/data']

volumes:
  files:
    driver_opts: { type: none, o: bind, device: '${PWD}/files' }
