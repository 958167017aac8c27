services:
  app:
    image: ${IMAGE}
    init: true
    command: ${COMMAND:-sleep 3600}
    environment:
      RELEASE: ${RELEASE:-1}
    deploy:
      restart_policy: { delay: 1s }
      update_config: { monitor: '${MONITOR:-1s}' }
      rollback_config: { monitor: 1s }
