services:
  gated:
    image: ${IMAGE}
    init: true
    deploy:
      placement: { constraints: [node.labels.gate==open] }
