services:
  migrate:
    image: ${IMAGE}
    init: true
    command: sleep ${LASTS:-0}
    deploy:
      update_config: { monitor: 1s }
  app:
    depends_on:
      migrate: { condition: service_completed_successfully }
