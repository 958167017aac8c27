#!/bin/bash
# steps.sh [STEP...]: the VM test, run by an ordinary user in the Compose project. Without arguments, runs the steps that have not passed yet.
set -euo pipefail
shopt -s inherit_errexit

fail() { echo "FAILED: $*" >&2; exit 1; }
on() { tsctl machine ssh "$@"; }

# prints PATTERN COMMAND...: the command succeeds and its output matches.
prints() {
  local output
  output=$("${@:2}" 2>&1) && [[ $output =~ $1 ]] && return
  printf 'expected /%s/ from %s, got:\n%s\n' "$1" "${*:2}" "$output" >&2
  return 1
}
refused() { ! "$@"; }

# The limit only catches hangs: emulation is slow.
eventually() {
  local end=$((SECONDS + 600))
  until "$@" >/dev/null 2>&1; do
    [ $SECONDS -lt $end ] || "$@" || fail "timed out: $*"
    sleep 5
  done
}

create() { tsctl machine create --accel "$VM_ACCEL" --cpus 1 --timeout 30m "$@"; }
nodes() { tsctl machine ls --format '{{.Name}}={{.Status}}' | xargs; }
nodes_of() { tsctl service ps --filter desired-state=running --format '{{.Node}}' "$1" | sort | xargs; }
fetch() { on "$1" "exec 3<>/dev/tcp/127.0.0.1/8080 && printf 'GET /cgi-bin/$2 HTTP/1.0\r\n\r\n' >&3 && timeout 60 cat <&3"; }
has_rows() { prints $'\nvm1\nvm2\nvm3$' fetch "$1" entries; }
all_ready='vm1=Ready vm2=Ready vm3=Ready'

step_create() {
  create --image "$VM_DIR/bookworm.raw" vm1 &
  create --image "$VM_DIR/trixie.raw" vm2 vm3
  wait $!
  prints '^12\.' on vm1 cat /etc/debian_version
  prints '^13\.' on vm2 cat /etc/debian_version
  for vm in vm1 vm2 vm3; do on $vm '! command -v tsctl && ! command -v crun'; done
}

step_init() {
  tsctl machine init admin@vm1
  # Emulated VMs that share a few cores stall for seconds at a time.
  [ "$VM_ACCEL" != tcg ] || tsctl cluster update --dispatcher-heartbeat 30s
}

step_add() {
  tsctl machine add admin@vm2 admin@vm3
  prints "$all_ready" nodes
  # sudo logs every command line.
  prints '^0$' on vm2 'sudo journalctl | grep TSTK[N]- | wc -l'
}

step_deploy() {
  tsctl load -i "$VM_DIR/postgres.tar"
  tsctl stack deploy shop
  eventually tsctl task exec shop_app psql -c "$(cat schema.sql)"
  for vm in vm1 vm2 vm3; do eventually prints stored fetch $vm "entries?$vm"; done
}

step_scale() {
  tsctl service scale shop_app=3
  prints '^vm1 vm2 vm3$' nodes_of shop_app
  for vm in vm1 vm2 vm3; do eventually has_rows $vm; done
}

step_topology() {
  tsctl network topology | tee ~/topology
  for name in vm1 vm2 vm3 shop_default shop_db shop_app; do prints $name cat ~/topology; done
  tsctl doctor | tee ~/doctor
  prints '^3$' grep -c 'reachability  *ok' ~/doctor
}

step_reboot() {
  local vm boot log
  vm=$(nodes_of shop_db)
  boot=$(on "$vm" cat /proc/sys/kernel/random/boot_id)
  # With an open session, only the image's stop signal makes PostgreSQL shut down; SIGTERM would wait for it.
  # The client runs elsewhere: as PID 1, PostgreSQL takes the failure of any orphan in its container for a crash.
  tsctl exec -d "$(tsctl ps -q --filter name=shop_app)" psql -c 'SELECT pg_sleep(3600)'
  eventually prints PgSleep tsctl task exec shop_app psql -c 'SELECT wait_event FROM pg_stat_activity'
  on "$vm" sudo systemctl reboot || [ $? = 255 ]
  eventually on "$vm" "! grep $boot /proc/sys/kernel/random/boot_id"
  eventually has_rows vm1
  prints "^$vm$" nodes_of shop_db
  on "$vm" sudo journalctl --no-pager -b -1 -u tallship-shutdown
  log=$(tsctl logs --node "$vm" "$(tsctl ps --node "$vm" -q --filter name=shop_db)" 2>&1)
  echo "$log"
  [[ $log = *'database system was shut down at'* && $log != *initdb* && $log != *recovery* ]] || fail 'the database did not shut down cleanly'
}

# The ID, PID and start time of every container.
containers() {
  for vm in vm1 vm2 vm3; do
    tsctl ps --node $vm -q | sort | xargs -r tsctl container inspect --node $vm -f '{{.Id}} {{.State.Pid}} {{.State.StartedAt}}'
  done
}
agent_pid() { on "$1" systemctl show -p MainPID --value tsagent; }

step_upgrade() {
  local before pids=() task
  eventually prints 'shop_app .* 3/3' tsctl service ls
  before=$(containers)
  prints '^4$' wc -l <<<"$before"
  for k in 1 2 3; do pids[k]=$(agent_pid vm$k); done
  tsctl machine upgrade --reinstall
  prints snapshot find ~/.config/tallship/snapshots -type f -size +0 -perm 600
  for k in 1 2 3; do [ "$(agent_pid vm$k)" != "${pids[k]}" ] || fail "the agent on vm$k was not restarted"; done
  [ "$(containers)" = "$before" ] || fail 'the upgrade restarted a container'
  before=$(tsctl service ps -q --filter desired-state=running shop_app)
  for task in $before; do
    prints '^OK$' tsctl task exec "$task" curl -sS --unix-socket /var/run/docker.sock http://localhost/_ping
  done
  has_rows vm1
  prints 'Nothing to upgrade' tsctl machine upgrade
}

spare_worker() { if [ "$(nodes_of shop_db)" = vm2 ]; then echo vm3; else echo vm2; fi; }

step_faults() {
  local vm
  vm=$(spare_worker)
  on "$vm" sudo ip link set cluster0 down
  eventually prints "$vm=Down" nodes
  on "$vm" sudo ip link set cluster0 up
  on "$vm" sudo kill -9 "$(agent_pid "$vm")"
  eventually tsctl info --node "$vm"
  eventually prints "$all_ready" nodes
  eventually has_rows "$vm"
}

step_remove() {
  local vm
  vm=$(spare_worker)
  prints shop_pgdata refused tsctl machine rm "$(nodes_of shop_db)"
  tsctl machine rm "$vm"
  prints '^2$' wc -l < <(tsctl node ls -q)
  tsctl machine stop "$vm"
  prints "$vm +stopped" tsctl machine ls
  tsctl machine destroy --delete-data "$vm"
  eventually has_rows vm1
}

step_cloud_init() {
  local address
  address=$(tsctl node inspect -f '{{.Status.Addr}}' vm1)
  tsctl machine cloud-init --url "http://$address:8000/tallship.tar.gz" --save-archive ~/tallship.tar.gz >~/user-data
  on vm1 'mkdir -p files && cat >files/tallship.tar.gz && sudo systemd-run python3 -m http.server -d ~/files' <~/tallship.tar.gz
  create --image "$VM_DIR/bookworm.raw" --offline --user-data ~/user-data vm4
  eventually prints vm4=Ready nodes
  eventually has_rows vm4
}

[ "$(id -u)" != 0 ] || fail 'the steps must not run as root'
for step in ${*:-create init add deploy scale topology reboot upgrade faults remove cloud_init}; do
  [ $# != 0 ] || [ ! -e ~/passed/"$step" ] || continue
  echo "=== $step"
  start=$SECONDS
  "step_$step"
  touch ~/passed/"$step"
  echo "=== $step passed in $((SECONDS - start)) s"
done
