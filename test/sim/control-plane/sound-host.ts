/**
 * The source of a fake `ssh`, which connects to nothing and answers the scripts of `doctor` as a node without faults would.
 * `disk` is the line that `df` prints, and `swarm` has more keys for that section of `tsctl info`.
 */
export function sshOfSoundHost(
  hostname: string,
  nodeId: string,
  nowMs: number,
  disk = '/dev/vda 8000000 1 7000000',
  swarm: object = {},
): string {
  const info = JSON.stringify({ Swarm: { NodeID: nodeId, ControlAvailable: false, ...swarm } });
  return `#!/bin/bash
[[ " $* " = *' -G '* || " $* " = *' -O '* ]] && exit
IFS= read -rd '' script
echo '--- tallship ---'
case $script in
  *'id -un'*) printf '%s\\n' root root ;;
  *'tsctl info'*) printf '%s\\n' 'uname Linux ${hostname} 6.12.9 x86_64' 'systemd yes' 'module-list yes' \\
    'disk ${disk}' 'link 2: mtu 1500' 'address 2: eth0 inet 192.0.2.5/24' 'info ${info}' ;;
  *'date +%s'*) echo ${Math.floor(nowMs / 1000)} ;;
  *'probe()'*) printf '%s open\\n' {0..9} ;;
  *'ping '*) echo no ;;
esac
`;
}
