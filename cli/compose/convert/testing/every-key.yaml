# Every honoured key that the converters read, each with a value other than its default.
services:
  web:
    annotations: { a: b }
    blkio_config:
      weight: 300
      weight_device: [{ path: /dev/sda, weight: 400 }]
      device_read_bps: [{ path: /dev/sda, rate: 1m }]
      device_write_bps: [{ path: /dev/sda, rate: 2m }]
      device_read_iops: [{ path: /dev/sda, rate: 3 }]
      device_write_iops: [{ path: /dev/sda, rate: 4 }]
    cap_add: [NET_ADMIN]
    cap_drop: [ALL]
    cgroup: host
    cgroup_parent: /tenant
    command: run
    configs: [{ source: inline, target: /c, uid: '1', gid: '2', mode: '0400' }, shared]
    container_name: front
    cpu_period: 1000
    cpu_quota: 2000
    cpu_rt_period: 1s
    cpu_rt_runtime: 400ms
    cpu_shares: 512
    cpus: 1
    cpuset: 0-1
    depends_on:
      db: { condition: service_healthy, restart: true }
      debug: { condition: service_started, required: false }
    device_cgroup_rules: ['c 1:3 r']
    devices: [{ source: /dev/a, target: /dev/b, permissions: r }]
    dns: 192.0.2.1
    dns_opt: ['ndots:1']
    dns_search: example.org
    domainname: example.org
    entrypoint: start
    env_file: a.env
    environment: { B: c }
    expose: [80]
    external_links: ['outside:alias']
    extra_hosts: ['a:192.0.2.2']
    gpus: [{ driver: amd, count: 1, capabilities: [gpu] }, { device_ids: ['3'] }]
    group_add: [wheel]
    healthcheck: { test: 'true', interval: 1s, timeout: 2s, retries: 4, start_period: 3s, start_interval: 4s }
    hostname: h
    image: a
    init: true
    ipc: host
    label_file: a.env
    labels: { a: b }
    links: ['db:database']
    logging: { driver: local, options: { max-size: 1m } }
    mem_limit: 64m
    mem_reservation: 32m
    mem_swappiness: 0
    memswap_limit: -1
    networks:
      default: { aliases: [www], driver_opts: { rate: 1mbit }, gw_priority: 1, interface_name: front }
      lan: { ipv4_address: 10.1.0.5, ipv6_address: 'fd00::5', mac_address: '02:00:00:00:00:05', priority: 9 }
      shared:
    oom_kill_disable: true
    oom_score_adj: 5
    pid: host
    pids_limit: 5
    platform: linux/arm/v7
    ports: [{ target: 53, published: 54, protocol: udp, host_ip: 127.0.0.1, mode: host, name: dns }]
    post_start: [{ command: a, user: u, privileged: true, working_dir: /w, environment: [A=b] }]
    pre_stop: [{ command: a, user: u, privileged: true, working_dir: /w, environment: { A: b } }]
    privileged: true
    pull_policy: refresh
    pull_refresh_after: 1h
    read_only: true
    restart: on-failure
    secrets: [{ source: file, target: s, uid: '1', gid: '2', mode: '0400' }, shared]
    security_opt: [no-new-privileges]
    shm_size: 1g
    stdin_open: true
    stop_grace_period: 5s
    stop_signal: SIGINT
    storage_opt: { size: 1G }
    sysctls: { a.b: 1 }
    tmpfs: /run
    tty: true
    ulimits: { nofile: { soft: 5, hard: 6 } }
    use_api_socket: true
    user: me
    userns_mode: host
    uts: host
    volumes:
      - {
          type: bind,
          source: /a,
          target: /a,
          bind: { propagation: rslave, create_host_path: false, recursive: disabled },
        }
      - { type: volume, source: data, target: /b, volume: { nocopy: true, subpath: s, labels: { c: d } } }
      - { type: tmpfs, target: /t, read_only: true, tmpfs: { size: 1m, mode: '0700' } }
      - { type: image, source: i, target: /i, image: { subpath: s } }
      - shared:/shared
    working_dir: /w
  db:
    image: a
    healthcheck: { disable: true }
    pre_start:
      [{ command: a, image: i, user: u, privileged: true, working_dir: /w, environment: [A=b], per_replica: true }]
    deploy:
      mode: replicated-job
      replicas: 2
      endpoint_mode: dnsrr
      labels: { a: b }
      placement: { constraints: [node.role==worker], max_replicas_per_node: 1, preferences: [spread: node.labels.z] }
      resources:
        limits: { cpus: 1, memory: 1g, pids: 9 }
        reservations:
          cpus: 1
          memory: 1g
          generic_resources: [discrete_resource_spec: { kind: ssd, value: 1 }]
          devices: [{ capabilities: [gpu], driver: amd, count: 2 }, { capabilities: [gpu], device_ids: ['7'] }]
      restart_policy: { condition: none, delay: 1s, max_attempts: 2, window: 3s }
      update_config:
        &policy {
          delay: 1s,
          failure_action: continue,
          max_failure_ratio: 1,
          monitor: 2s,
          order: start-first,
          parallelism: 2,
        }
      rollback_config: *policy
  sidecar: { image: a, network_mode: 'service:db', volumes_from: [db], scale: 2, runtime: nvidia }
  printer: { extends: debug, profiles: ['on'], networks: [lan], mac_address: '02:00:00:00:00:06' }
  debug: { image: a, profiles: ['off'] }
networks:
  shared: { external: { name: other } }
  lan:
    name: office
    driver: macvlan
    driver_opts: { parent: eth0 }
    attachable: true
    internal: true
    enable_ipv4: true
    enable_ipv6: true
    labels: { a: b }
    ipam:
      driver: default
      config: [{ subnet: 10.1.0.0/16, gateway: 10.1.0.9, ip_range: 10.1.1.0/24, aux_addresses: { a: 10.1.1.1 } }]
volumes:
  shared: { external: { name: other } }
  data: { name: own, driver: local, driver_opts: { type: nfs }, labels: { a: b } }
configs:
  shared: { external: { name: other } }
  inline: { content: x, name: own, labels: { a: b } }
  file: { file: a.env }
  variable: { environment: S, template_driver: golang }
secrets:
  shared: { external: { name: other } }
  file: { file: a.env, name: own, labels: { a: b } }
  variable: { environment: S, template_driver: golang }
