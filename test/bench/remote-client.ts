import assert from 'node:assert/strict';
import { join } from 'node:path';
import { exec, mainAddress, routerName } from '../../deploy/lab/index.ts';
import { bundleDirectory } from './bench-hosts.ts';
import { peerFile } from './newest-peers.ts';
import type { System } from './two-systems.ts';

/** A user's computer: a network namespace behind the lab's router, from which every packet takes a detour through the delay. */

export const roundTripMs = 50;
export const sshHost = mainAddress('h1');
const home = '/run/client';
const [gateway, address] = ['192.168.93.1', '192.168.93.2'];

/** ssh and bash find their files by the passwd entry. This machine's configuration and profile must not count. */
const privateHome = `mkdir -p ${home}/.ssh ${home}/.docker/cli-plugins /run/sshd; chmod 700 ${home}
  rm /etc/passwd; sed '/^root:/c root:*:0:0::${home}:/bin/sh' /run/machine/etc/passwd >/etc/passwd
  ssh-keygen -q -t ed25519 -N '' -f ${home}/.ssh/id_ed25519; cat ${home}/.ssh/id_ed25519.pub`;

const delayedLink = `ip netns add client; ip link add client type veth peer eth0 netns client
  ip address add ${gateway}/24 dev client; ip link set client up
  ip -n client address add ${address}/24 dev eth0; ip -n client link set eth0 up; ip -n client route add default via ${gateway}
  setsid ${process.execPath} ${join(import.meta.dirname, 'delay-relay.ts')} delay ${roundTripMs / 2} >/run/delay.log 2>&1 </dev/null &
  until ip link set delay txqueuelen 10000 up 2>/dev/null; do kill -0 $! || { cat /run/delay.log >&2; exit 1; }; sleep 0.1; done
  for device in all delay client net1; do echo 0 >/proc/sys/net/ipv4/conf/$device/rp_filter; done
  ip route add default dev delay table 100
  ip rule add iif client table 100; ip rule add iif net1 to ${address} table 100`;

function sh({ lab }: System, host: string, script: string): Promise<string> {
  return exec(lab, host, ['bash', '--norc', '-ec', script]);
}

function searchPath({ name }: System): string {
  return `${name === 'Tallship' ? bundleDirectory() : peerFile('usr/bin')}:/usr/sbin:/usr/bin:/sbin:/bin`;
}

/** Runs a script on the router, in the user's home. There, `client COMMAND` runs a command on the user's computer. */
export function inHome(system: System, script: string): Promise<string> {
  const environment = `HOME=${home} XDG_RUNTIME_DIR=${home} PATH=${searchPath(system)}`;
  const client = `client() { nsenter --net=/run/netns/client env -i ${environment} "$@"; }`;
  return sh(system, routerName, `${client}; cd ${home}; ${script}`);
}

/** Lets the user log in to the first host, and checks the delay. All of it ends with the lab. */
export async function setUpClient(system: System): Promise<void> {
  const [userKey, hostKey] = [await sh(system, routerName, privateHome), await sh(system, 'h1', privateHome)];
  await sh(
    system,
    'h1',
    `echo '${userKey.trim()}' >${home}/.ssh/authorized_keys
    /usr/sbin/sshd -f /dev/null -h ${home}/.ssh/id_ed25519 -o PidFile=none -o SetEnv=PATH=${searchPath(system)}`,
  );
  await inHome(
    system,
    `echo '${sshHost} ${hostKey.trim()}' >.ssh/known_hosts
    ln -s ${peerFile('usr/libexec/docker/cli-plugins/docker-buildx')} .docker/cli-plugins
    ${delayedLink}`,
  );
  const connect = `start=\${EPOCHREALTIME/.}; : <>/dev/tcp/${sshHost}/22; echo $((\${EPOCHREALTIME/.} - start))`;
  const times = await inHome(system, `client bash --norc -ec 'for i in 1 2 3 4 5; do ${connect}; done'`);
  const handshakeMs = Math.min(...times.trim().split('\n').map(Number)) / 1000;
  console.log(`${system.name}: a TCP handshake from the client takes ${handshakeMs} ms`);
  assert.ok(handshakeMs >= roundTripMs, 'the client is not behind the delay');
}

/** Ends the connections that tsctl keeps between commands. */
export async function logOut(system: System): Promise<void> {
  await inHome(system, 'for socket in $(find . -type s); do ssh -q -S $socket -O exit host; done');
}
