# Settings of this host's agent (/etc/tallship/agent.yaml). Every one may be left out: what stands here behind a # is an example or the default.
# After a change: systemctl restart tsagent. Containers run on meanwhile.
# "tsctl config import-docker /etc/docker/daemon.json" prints Docker's settings in this form.

# Who may speak to the agent beside root: members of this group, which is as good as being root.
#socketGroup: docker

# Where Docker's clients find the agent, beside /run/tallship/agent.sock. Over TCP each needs a certificate that caFile has signed.
#hosts: [unix:///run/docker.sock, tcp://0.0.0.0:2376]
#tls:
#  caFile: /etc/tallship/ca.pem
#  certificateFile: /etc/tallship/server.pem
#  keyFile: /etc/tallship/server-key.pem

#dockerSocketMounts: agent

# Images whose names begin with no registry come from here; one-word names get the namespace in front.
#defaultRegistry: registry.example.org:5000
#defaultNamespace: library
#registries:
#  registry.example.org:5000:
#    url: https://registry.example.org:5000
#    mirrors: [https://mirror.example.org]  # asked first
#    insecure: false                        # true: also plain HTTP and unknown certificates
#    caFile: /etc/tallship/registry-ca.pem
# Logins, in the form of Docker's config.json, for those who bring none.
#credentialsFile: /root/.docker/config.json
# For registries and downloads; those of the environment otherwise.
#proxies: { http: 'http://proxy.example.org:3128', https: 'http://proxy.example.org:3128', no: 'localhost,10.0.0.0/8' }
# What layers of images may hold. Absolute names would lie below the container's root.
#layers: { allowDevices: true, allowAbsoluteNames: false }

# Root in containers is a plain user on the host: one with the ids that /etc/subuid and /etc/subgid set aside for this name.
#remapUsers: dockremap
# crun or runc, by name or path.
#runtime: crun
# overlay, btrfs or vfs. A host keeps the one that it began with.
#storageDriver: overlay

# For containers that name no log driver: local, json-file, syslog, journald, gelf, fluentd or none, with Docker's options.
#log: { driver: local, options: { max-size: 20m, max-file: '5' } }

# For containers that say nothing else: an init as process 1, the size of /dev/shm, and limits as ulimit has them.
#containers: { init: true, shmSizeBytes: 134217728, ulimits: { nofile: { soft: 1024, hard: 65536 } } }

# Pools from which bridge networks take their subnets, and the length of each subnet's prefix.
#addressPools: [{ base: 172.30.0.0/16, size: 24 }]
# Name servers of containers that set none; the host's otherwise.
#dns: [10.0.0.2]
# Domains that they try after short names, and options as in resolv.conf.
#dnsSearch: [example.org]
#dnsOptions: ['timeout:1']

# For placement: --constraint engine.labels.disk==ssd
#labels: { disk: ssd }

# Resources that services reserve with --generic-resource: kind=count, or kind=name once for each unit.
#genericResources: [licence=3, gpu=GPU-45cbf7b3, gpu=GPU-9a1d02c4]

# debug, info, warn or error; see journalctl -u tsagent
#logLevel: info
#stateDirectory: /var/lib/tallship
#runDirectory: /run/tallship
