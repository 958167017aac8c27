# Agent configuration (/etc/tallship/agent.yaml). Every setting is optional; commented values are examples or defaults.
# Apply changes with "systemctl restart tsagent". Containers keep running.
# "tsctl config import-docker /etc/docker/daemon.json" converts Docker's configuration to this format.

# Members of this group may use the API sockets, which is equivalent to root access.
#socketGroup: docker

# Engine API addresses in addition to /run/tallship/agent.sock. TCP clients need a certificate signed by caFile.
#hosts: [unix:///run/docker.sock, tcp://0.0.0.0:2376]
#tls:
#  caFile: /etc/tallship/ca.pem
#  certificateFile: /etc/tallship/server.pem
#  keyFile: /etc/tallship/server-key.pem

# What containers get when they mount /var/run/docker.sock: this agent's API (agent), or the host's file at that path (host).
#dockerSocketMounts: agent

# The registry for short image names (default: Docker Hub), and its namespace for one-word names.
#defaultRegistry: registry.example.org:5000
#defaultNamespace: library
#registries:
#  docker.io: { mirrors: [https://hub-cache.example.org] }
#  registry.example.org:5000:
#    url: https://registry.example.org:5000
#    mirrors: [https://mirror.example.org]  # tried first
#    insecure: false                        # true allows plain HTTP and unverified certificates
#    caFile: /etc/tallship/registry-ca.pem
# A Docker config.json with logins for requests that have none, and for services whose login has expired.
#credentialsFile: /root/.docker/config.json
# Proxies for registry access (default: the agent's environment).
#proxies: { http: 'http://proxy.example.org:3128', https: 'http://proxy.example.org:3128', no: 'localhost,10.0.0.0/8' }
# What image layers may contain. Absolute paths are unpacked under the container's root.
#layers: { allowDevices: true, allowAbsoluteNames: false }

# Run containers in a user namespace with this user's ranges from /etc/subuid and /etc/subgid.
#remapUsers: dockremap
# crun or runc, by name or path.
#runtime: crun
# overlay, btrfs or vfs. It cannot change after the first start.
#storageDriver: overlay

# The default log driver: local, json-file, syslog, journald, gelf, fluentd or none, with Docker's options.
#log: { driver: local, options: { max-size: 20m, max-file: '5' } }

# Container defaults: an init process as PID 1, the size of /dev/shm, and ulimits.
#containers: { init: true, shmSizeBytes: 134217728, ulimits: { nofile: { soft: 1024, hard: 65536 } } }

# Address pools for bridge networks; size is the prefix length of each subnet.
#addressPools: [{ base: 172.30.0.0/16, size: 24 }]
# Default DNS servers for containers (default: the host's).
#dns: [10.0.0.2]
# Default DNS search domains and resolv.conf options.
#dnsSearch: [example.org]
#dnsOptions: ['timeout:1']

# Record the connections and failed DNS lookups of this node's containers, for tsctl network flows.
#flows: true

# Serve Prometheus metrics at /metrics. There is no authentication, so choose a private address.
#metricsAddress: 10.0.0.5:9323

# Labels for placement constraints, such as --constraint engine.labels.disk==ssd
#labels: { disk: ssd }

# Resources that services reserve with --generic-resource: kind=count, or kind=name once for each unit.
#genericResources: [licence=3, gpu=GPU-45cbf7b3, gpu=GPU-9a1d02c4]

# debug, info, warn or error; see journalctl -u tsagent
#logLevel: info
#stateDirectory: /var/lib/tallship
#runDirectory: /run/tallship

# At shutdown, how long the ingress proxy fails its health check before it refuses connections.
#balancerDelaySeconds: 10

# Scheduled cluster snapshots on a manager.
#snapshots: { intervalHours: 6, keep: 12 }

# A directory on btrfs for replicated volumes. By default they are in the state directory.
#volumePool: /mnt/btrfs/tallship

# The free space below which this node takes no new tasks, and the collection of unused cluster images.
#disk: { minFree: 5g, collectImages: true, unusedImageHours: 168 }
