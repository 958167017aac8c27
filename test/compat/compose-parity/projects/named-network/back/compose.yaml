# Another project declares the same network, and not as external.
services:
  back:
    image: registry:5000/app:1
    deploy: { placement: { constraints: [node.hostname == h3] } }

networks:
  default: { name: common }
