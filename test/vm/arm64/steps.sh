#!/bin/bash
# steps.sh [STEP...]: a cluster of vm1, which is amd64, and vm2, which is arm64. Without arguments, runs the steps that have not passed yet.
source "$(dirname "$0")/common.sh"

# says PATTERN COMMAND...: like `prints`, but shows the output as it comes.
says() {
  "${@:2}" 2>&1 | tee ~/output
  prints "$1" cat ~/output
}

step_boot() {
  eventually ssh admin@vm2 true
  says '^13\..*aarch64' ssh admin@vm2 'cat /etc/debian_version; uname -rm; ! command -v tsctl && ! command -v crun'
}

step_init() {
  tsctl machine init --timeout 20m admin@vm1
  # The emulated VM stalls for seconds at a time.
  tsctl cluster update --dispatcher-heartbeat 30s
}

# The number in an ELF file's header is 62 for amd64, and 183 for arm64.
native_code_for() {
  rm -rf ~/unpacked && mkdir ~/unpacked
  tsctl machine cloud-init --arch "$1" --url http://vm1/tallship.tar.gz --save-archive ~/unpacked/archive >~/output 2>&1 || fail "$(<~/output)"
  tar -xf ~/unpacked/archive -C ~/unpacked
  find ~/unpacked -type f -path '*/bin/*' '(' -name node -o -name '*.node' ')' -printf %f -exec od -An -tu2 -j18 -N2 {} ';' | sort -u | xargs
}

step_packages() {
  prints '^koffi.node 62 node 62$' native_code_for amd64
  prints '^koffi.node 183 node 183$' native_code_for arm64
}

step_add() {
  tsctl machine add --timeout 30m admin@vm2
  prints '^vm1=Ready vm2=Ready$' nodes
  prints 'vm2 .*linux/arm64' tsctl node ls -o wide
}

step_containers() {
  local run=(tsctl run --node vm2)
  tsctl image import --node vm1 "$VM_DIR/busybox-amd64.tar.gz" box
  tsctl image import --node vm2 "$VM_DIR/busybox-arm64.tar.gz" box
  [ ! -e ~/attempted/containers ] || tsctl rm -f --node vm2 first || true
  prints 'aarch64.*Seccomp:.2.*tallship-default' "${run[@]}" --rm box sh -c 'uname -m; cat /proc/self/status /proc/self/attr/current'
  # Only seccomp keeps a container from creating a user namespace.
  prints 'Operation not permitted' refused "${run[@]}" --rm box unshare -U id
  prints uid= "${run[@]}" --rm --security-opt seccomp=unconfined box unshare -U id
  "${run[@]}" -d --name first --init --memory 64m -p 8081:80 box httpd -fvv
  echo copied >~/note
  tsctl cp --node vm2 ~/note first:/note
  eventually prints '^copied$' curl -fsS -m 60 http://vm2:8081/note
  prints '^67108864$' tsctl exec --node vm2 first cat /sys/fs/cgroup/memory.max
  prints url:/note tsctl logs --node vm2 first
  tsctl stop --node vm2 first
  prints '^143$' tsctl container inspect --node vm2 -f '{{.State.ExitCode}}' first
  tsctl rm --node vm2 first
}

# builds_on VM ARCHITECTURE MACHINE: a global service runs only on the node that has built its image.
builds_on() {
  says "its image is for linux/$2, so it runs only on $1," tsctl --node "$1" stack deploy --timeout 20m -c ~/built/compose.yaml built
  eventually prints "^$1$" nodes_of built_app
  eventually prints "^$3$" tsctl task exec built_app cat /machine
}

step_build() {
  mkdir -p ~/built
  printf '%s\n' 'FROM box' 'COPY Dockerfile /' 'RUN uname -m >/machine' 'CMD ["sleep", "86400"]' >~/built/Dockerfile
  echo 'services: { app: { build: ., init: true, deploy: { mode: global } } }' >~/built/compose.yaml
  builds_on vm1 amd64 x86_64
  builds_on vm2 arm64 aarch64
  tsctl stack rm built
}

step_loaded() {
  tsctl tag --node vm1 box foreign
  tsctl save --node vm1 foreign | tsctl load --node vm2
  says 'its image is for linux/amd64, so it runs only on vm1, and not on vm2' tsctl stack deploy -c - loaded \
    <<<'services: { app: { image: foreign, command: sleep 86400, init: true, deploy: { replicas: 2 } } }'
  prints '^vm1 vm1$' nodes_of loaded_app
  tsctl stack rm loaded
}

step_overlay() {
  tsctl stack deploy --timeout 20m -c - wire <<'END'
services:
  amd: &server
    image: box
    command: sh -c 'uname -m >/machine; exec httpd -f'
    init: true
    ports: ["8091:80"]
    deploy: { placement: { constraints: [node.platform.arch == amd64] } }
  arm:
    <<: *server
    ports: ["8092:80"]
    deploy: { placement: { constraints: [node.platform.arch == arm64] } }
END
  eventually prints '^aarch64$' tsctl task exec wire_amd wget -qO- http://arm/machine
  eventually prints '^x86_64$' tsctl task exec wire_arm wget -qO- http://amd/machine
  # Each node forwards a published port to the other.
  eventually prints '^aarch64$' curl -fsS -m 60 http://vm1:8092/machine
  eventually prints '^x86_64$' curl -fsS -m 60 http://vm2:8091/machine
  prints 'latest handshake' on vm2 sudo nsenter --net=/run/tallship/network/namespaces/wireguard wg show ts-wg
  eventually prints 80/tcp tsctl network flows --since 30m --filter source=wire_arm
  eventually tsctl network check
  tsctl stack rm wire
}

in_keeper() { tsctl task exec notes_keeper sh -ec "$1"; }
write_data() { in_keeper 'dd if=/dev/urandom of=/data/file bs=1M count=5 2>/dev/null; sha256sum /data/file'; }

# moves_to VM: the volume arrives with its last write, and is then replicated back.
moves_to() {
  local sum
  sum=$(write_data)
  tsctl volume move notes_data "$1"
  eventually prints "^$1$" nodes_of notes_keeper
  eventually prints "^$sum$" in_keeper 'sha256sum /data/file'
  eventually has_standby_after notes_data "$(vm_time_ms vm1)"
}

step_replication() {
  tsctl stack deploy --timeout 20m -c - notes <<'END'
services:
  keeper: { image: box, command: sleep 86400, init: true, volumes: ["data:/data"] }
volumes:
  data:
    labels: { tallship.copies: "2" }
END
  eventually has_standby_after notes_data 0
  [ "$(nodes_of notes_keeper)" = vm2 ] || moves_to vm2
  moves_to vm1
  moves_to vm2
}

step_backup() {
  local sum changed
  on vm1 sudo mkdir -p /srv/backups
  tsctl backup configure --on vm1 /srv/backups
  sum=$(write_data)
  says 'notes_data +vm2 +snapshot.* is complete' tsctl backup run
  tsctl backup verify
  changed=$(write_data)
  [ "$changed" != "$sum" ] || fail "the data has not changed since the backup"
  tsctl backup restore --force notes_data
  eventually prints "^aarch64.$sum$" in_keeper 'uname -m; sha256sum /data/file'
}

steps='init packages boot add containers build loaded overlay replication backup'
run_steps "$@"
