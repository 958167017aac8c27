import { join } from 'node:path';
import { execResult, routerName, type RunResult } from '../../deploy/lab/index.ts';
import { killAgent, onHost, waitLimitMs, type Cluster } from './cluster.ts';

/** Sets up an ordinary user on the lab's router, who can log in to some hosts over SSH. Each host has its own /run and /etc. */

const base = '/run/remote';
export const userHome = `${base}/home`;
const uid = '4321';
const repository = join(import.meta.dirname, '../..');
const bundle = process.env['TALLSHIP_TEST_BUNDLE'];
/** The programs are mounted under `base`, because the checkout may be in a directory that only root can enter. */
const [programs, bin] = bundle === undefined ? [repository, 'cli'] : [join(bundle, '..'), 'bin'];

/** Prints the IDs of alice's kept SSH logins, which are named after their sockets. */
export const listSshMasters = `grep -sla '^ssh: ${base}/.*mux' /proc/[0-9]*/cmdline | cut -d/ -f3`;
const endMasters = `for id in $(${listSshMasters}); do kill -KILL $id 2>/dev/null || true; done`;

const addUser = `
  ${endMasters}
  [ ! -e ${base}/sshd.pid ] || kill "$(cat ${base}/sshd.pid)"
  rm -rf ${base}/home ${base}/bin ${base}/host-key*
  mkdir -p ${base}/home/.ssh ${base}/bin ${base}/programs /run/sshd
  mountpoint -q ${base}/programs || mount --bind -o ro "$1" ${base}/programs
  cp --remove-destination /run/machine/etc/passwd /etc/passwd
  echo "alice:*:${uid}:$(getent group users | cut -d: -f3)::${base}/home:/bin/sh" >>/etc/passwd
  mkdir -m 700 ${base}/home/.run
  chown -R alice ${base}/home`;

/** The PATH of a login has the docker shim, and no Docker CLI. */
const startSshd = `
  cat >${base}/home/.ssh/authorized_keys
  cp "$2/deploy/docker-shim" ${base}/bin/docker
  for program in sh bash cmp dirname readlink; do ln -s "$(command -v $program)" ${base}/bin; done
  ssh-keygen -q -t ed25519 -N '' -f ${base}/host-key
  "$(command -v sshd)" -f /dev/null -h ${base}/host-key -o PidFile=${base}/sshd.pid \\
    -o SetEnv=PATH=${base}/bin:${base}/programs/${bin}
  cat ${base}/host-key.pub`;

/** Runs a shell script as alice, in her home directory. Her group is the hosts' socket group. */
export function asUser(cluster: Cluster, script: string, host = routerName, group = 'users'): Promise<RunResult> {
  const user = ['nice', '-n', '15', 'setpriv', '--reuid', uid, '--regid', group, '--clear-groups'];
  const shell = [
    'sh',
    '-ec',
    `export HOME=${base}/home XDG_RUNTIME_DIR=${base}/home/.run PATH=${base}/programs/${bin}:$PATH; cd; ${script}`,
  ];
  return execResult(cluster.lab, host, [...user, ...shell], { timeoutMs: 3 * waitLimitMs });
}

export async function setUpSsh(cluster: Cluster, hosts: readonly string[]): Promise<void> {
  const run = (host: string, script: string, input = ''): Promise<string> =>
    onHost(cluster, host, ['sh', '-ec', script, 'sh', programs, repository], { input });
  await run(routerName, addUser);
  const key = await asUser(cluster, "ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519; cat .ssh/id_ed25519.pub");
  // One at a time: a restarted agent restarts its manager, and the cluster must keep its quorum.
  for (const host of hosts) {
    const hostKey = await run(host, addUser + startSshd, key.stdout);
    await run(routerName, `cat >>${base}/home/.ssh/known_hosts`, `${host} ${hostKey.trim()}\n`);
    await run(host, `sed -i.saved '1s|{|{ "socketGroup": "users",|' /etc/tallship/agent.yaml`);
    await killAgent(cluster, host);
    await run(host, 'mv /etc/tallship/agent.yaml.saved /etc/tallship/agent.yaml');
  }
}

/** For a lab that outlives the test. */
export async function endSshMasters(cluster: Cluster): Promise<void> {
  await onHost(cluster, routerName, ['sh', '-ec', endMasters]);
}

/** Renames alice on a host that `setUpSsh` has prepared, and lets her use sudo without a password. */
export async function makeAdministrator(cluster: Cluster, host: string, name: string): Promise<void> {
  const script = `sed -i s/^alice:/${name}:/ /etc/passwd
    for program in id printenv sudo; do ln -s "$(command -v $program)" ${base}/bin; done
    rm /etc/sudoers
    printf '%s\\n' "Defaults secure_path=$PATH" '${name} ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers`;
  await onHost(cluster, host, ['sh', '-ec', script]);
}
