/**
 * Lab hosts on which a release is installed as on a real host, so that `tsctl machine upgrade` can run the real installer over SSH. They
 * need no disk image, unlike `systemd-hosts.ts`, but the lab's supervisor restarts the agent instead of systemd.
 */
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import * as lab from '../../deploy/lab/index.ts';
import { run, type RunResult } from '../../deploy/lab/run.ts';
import type { Release } from '../../proto/testing/releases.ts';
import { currentPrograms, releasePrograms } from './bundles.ts';
import { openOwnCluster, type Cluster } from './cluster.ts';

const systemctl = `#!/bin/sh
case $* in
  *is-active*) exit 3 ;;
  'restart tsagent') agent=$(cat /run/lab/agent.pid); kill $agent; while [ -e /proc/$agent ]; do sleep 0.1; done ;;
esac`;

/** The hosts share the machine's package database, which they must not change. */
const noPackageManager = '#!/bin/sh\nexit 100';

/** The lab starts this as the agent. Once per boot, it gives the host its own /usr, /etc and /var/log, and starts sshd. */
const bootScript = (work: string, release: string): string => `#!/bin/bash
set -eu
own=${work}/$(hostname)
overlay() { mkdir -p $own/$2/{upper,work}; mount -t overlay -o lowerdir=$1,upperdir=$own/$2/upper,workdir=$own/$2/work overlay $1; }
if [ ! -d /run/systemd/system ]; then
  overlay /usr usr; overlay /run/machine/etc etc; overlay /var/log log
  for file in passwd group shadow gshadow; do cp --remove-destination /run/machine/etc/$file /etc; done
  mkdir -p /etc/systemd/system /run/sshd /run/systemd/system
  if [ ! -e $own/installed ]; then
    rm -rf /usr/lib/tallship{,.previous}; cp -R ${release} /usr/lib/tallship
    ln -sf /usr/lib/tallship/bin/{tsctl,tsagent,tsmanager} /usr/bin
    cp --remove-destination ${work}/host-programs/* /usr/bin
    touch $own/installed
  fi
  # Another HOME keeps the machine's own shell profile from running at each login.
  /usr/sbin/sshd -f /dev/null -h ${work}/key -o SetEnv=HOME=$own -o PidFile=none -o StrictModes=no -o AuthorizedKeysFile=${work}/key.pub
fi
exec /usr/lib/tallship/bin/tsagent`;

const sshConfig = (work: string): string => `IdentityFile ${work}/key
UserKnownHostsFile ${work}/known_hosts
StrictHostKeyChecking accept-new
LogLevel ERROR`;

export interface InstalledHosts {
  readonly cluster: Cluster;
  /**
   * Runs a script on the lab's router, which is the user's computer. `$old` and `$new` are the two versions of tsctl, `$machines` the
   * hosts' SSH destinations, and `new.tar.gz` the tarball of the working tree.
   */
  client(script: string): Promise<RunResult>;
  down(): Promise<void>;
}

/** Starts a cluster of hosts that run the release. By default, they are three managers. */
export async function openInstalledHosts(
  suffix: string,
  release: Release,
  size = { hostCount: 3, managerCount: 3 },
): Promise<InstalledHosts> {
  const work = await mkdtemp('/var/tmp/tallship-installed-');
  const [released, current] = await Promise.all([releasePrograms(release), currentPrograms()]);
  const scripts = {
    'programs/tsagent': bootScript(work, dirname(released)),
    'programs/ssh': `#!/bin/sh\nexec /usr/bin/ssh -F ${work}/ssh_config "$@"`,
    'host-programs/systemctl': systemctl,
    'host-programs/apt-get': noPackageManager,
    'host-programs/dpkg': noPackageManager,
    ssh_config: sshConfig(work),
  };
  for (const [path, text] of Object.entries(scripts)) {
    await mkdir(dirname(join(work, path)), { recursive: true });
    await writeFile(join(work, path), `${text}\n`, { mode: 0o755 });
  }
  await run('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(work, 'key')]);
  const pack = `tar -C "$0" --transform 's/^[.]/tallship/S' -c . | gzip -1 >new.tar.gz`;
  const [cluster] = await Promise.all([
    openOwnCluster(suffix, { ...size, programs: join(work, 'programs') }),
    run('bash', ['-eo', 'pipefail', '-c', pack, dirname(current)], { cwd: work }),
  ]);
  const machines = cluster.hosts.map((host) => `root@${host}`).join(' ');
  const env = ['env', '-C', work, `old=${released}/tsctl`, `new=${current}/tsctl`, `machines=${machines}`];
  return {
    cluster,
    client: (script) =>
      lab.execResult(cluster.lab, lab.routerName, [...env, 'bash', '-ec', script], { timeoutMs: 600_000 }),
    async down() {
      if (process.env['TALLSHIP_TEST_KEEP'] !== undefined) return;
      await lab.down(cluster.lab);
      await rm(work, { recursive: true });
    },
  };
}
