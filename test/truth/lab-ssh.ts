import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { run } from '../../deploy/lab/run.ts';
import { onHost, type Cluster } from '../e2e/cluster.ts';

/** Lab hosts have no systemd. These scripts do what `sudo systemctl restart tsagent` does on a real host, and refuse anything else. */
const programs = {
  sudo: 'exec "$@"',
  systemctl: `[ "$*" = "restart tsagent" ] || { echo "unknown command: $*" >&2; exit 1; }
[ -e /run/lab/agent.off ] || kill "$(cat /run/lab/agent.pid)"
rm -f /run/lab/agent.off`,
};

/** Lets root on the first host log in to the other hosts, so that `tsctl machine ssh` works there. The keys are kept in `directory`. */
export async function setUpLogins(cluster: Cluster, directory: string): Promise<void> {
  await mkdir(join(directory, 'bin'), { recursive: true });
  for (const [name, script] of Object.entries(programs))
    await writeFile(join(directory, 'bin', name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  for (const key of ['host', 'user'])
    await run('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(directory, key)]);
  // The host's /etc/ssh is a link to this machine's directory, so replace the link and not what it points to.
  const script = `rm /etc/ssh; mkdir /etc/ssh; echo "* $(cat "$1/host.pub")" >"$1/known_hosts"
    printf '%s\\n' "IdentityFile $1/user" "IdentitiesOnly yes" "UserKnownHostsFile $1/known_hosts" "BatchMode yes" >/etc/ssh/ssh_config`;
  await onHost(cluster, 'h1', ['sh', '-ec', script, 'sh', directory]);
  await Promise.all(cluster.hosts.slice(1).map((host) => startSshd(cluster, host, directory)));
}

/** Starts a host's SSH server, which a power failure ends. */
export async function startSshd(cluster: Cluster, host: string, directory: string): Promise<void> {
  const script = `mkdir -p /run/sshd; "$(command -v sshd)" -f /dev/null -h "$1/host" -o PidFile=none -o StrictModes=no \\
    -o AuthorizedKeysFile="$1/user.pub" -o PasswordAuthentication=no -o SetEnv=PATH="$1/bin:$PATH"`;
  await onHost(cluster, host, ['sh', '-ec', script, 'sh', directory]);
}
