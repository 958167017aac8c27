/** The two ways in which an upgrade reaches the cluster. */
import { mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { tsctl } from '../../../../proto/base/text/command-line.ts';
import type { Node, Service, Task } from '../../../../proto/model/index.ts';
import { note, type Io } from '../../../base/io.ts';
import type { Context } from '../../../context.ts';
import type { Facts } from '../../../machine/checks/facts.ts';
import type { Host } from '../../../machine/host.ts';
import type { UpgradeCluster } from '../../../machine/rolling/rolling-upgrade.ts';
import { fetchSnapshot, saveSnapshot } from '../../cluster/backup.ts';
import { clusterVersionOf } from '../../shared/cluster-version.ts';
import { clusterOf } from '../nodes.ts';

/** The host through which the cluster is reached, if the context has no manager. */
export function managerAmong(context: Context, found: ReadonlyMap<Host, Facts>): Host | undefined {
  return context.hasManager ? undefined : [...found].find(([, { agent }]) => agent?.isManager)?.[0];
}

/** Connects on first use, because a rollback may have to repair the managers first. */
export function throughContext(context: Context, secret?: Buffer): UpgradeCluster {
  const { io } = context;
  const cluster = clusterOf(context);
  return {
    ...cluster,
    formatVersion: () => clusterVersionOf(context),
    finishUpgrade: async (nodeId) => (await context.engine(nodeId)).json('POST', '/tallship/upgrade/finish'),
    snapshot: async (file) =>
      save(io, file, fetchSnapshot(context), secret ?? unlockKeyAsSecret(io, await cluster.unlockKey())),
  };
}

/** Reaches the cluster by running a manager's own tsctl over SSH, which also works on versions that predate contexts. */
export function throughHost(io: Io, host: Host, secret?: Buffer): UpgradeCluster {
  const unlockKey = async (): Promise<string> =>
    /"autolock": *true/.test(await host.run('tsctl cluster info -o json'))
      ? (await host.run('tsctl cluster unlock-key -q')).trim()
      : '';
  async function* download(): AsyncGenerator<Buffer> {
    // Save the snapshot under /run, which is in memory, so that it is not written to the host's disk.
    const encoded = await host.run(`directory=$(mktemp -d -p /run)
      trap 'rm -rf "$directory"' EXIT
      tsctl cluster snapshot "$directory/snapshot" >&2
      base64 "$directory/snapshot"`);
    yield Buffer.from(encoded, 'base64');
  }
  return {
    nodes: async () => JSON.parse(await host.run('tsctl node ls -o json')) as Node[],
    services: async () => JSON.parse(await host.run('tsctl service ls -o json')) as Service[],
    tasks: async () => JSON.parse(await host.run('tsctl node ps -o json')) as Task[],
    ping: (nodeId) => host.run(tsctl('info', '--node', nodeId)),
    formatVersion: async () => JSON.parse(await host.run('tsctl cluster info -o json'))[0]?.formatVersion ?? 0,
    finishUpgrade: (nodeId, timeoutMs) =>
      host.run(tsctl('machine', 'upgrade', '--finish', '--timeout', `${timeoutMs}ms`, nodeId)),
    snapshot: async (file) => save(io, file, download(), secret ?? unlockKeyAsSecret(io, await unlockKey())),
  };
}

function save(io: Io, file: string, chunks: AsyncIterable<Uint8Array>, secret: Buffer | undefined): Promise<unknown> {
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  return saveSnapshot(io, file, chunks, secret);
}

/**
 * With autolock, returns the unlock key as the snapshot's passphrase. An unencrypted snapshot would defeat autolock, because it contains
 * the unlock key and all that the key protects.
 */
function unlockKeyAsSecret(io: Io, unlockKey: string): Buffer | undefined {
  if (unlockKey === '') return undefined;
  note(io, "The snapshot's passphrase is the current unlock key.");
  return Buffer.from(unlockKey);
}
