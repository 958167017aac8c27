import { mkdir, readdir, rename, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Log } from '../proto/base/index.ts';
import { connect } from '../proto/rpc/index.ts';
import type { AgentConfig } from './config.ts';
import { fsyncDirectory } from './host/index.ts';
import type { Membership } from './membership/index.ts';

const hourMs = 3_600_000;
const checkPeriodMsMax = 60_000;
const snapshotTimeoutMs = 300_000;

/** Backs up the cluster state while this node is a manager. The files survive `cluster leave`, which a restore on this host needs first. */
export function scheduleSnapshots({ stateDirectory, snapshots }: AgentConfig, membership: Membership, log: Log): void {
  const check = async (): Promise<void> => {
    const { member, managerSocket } = membership;
    if (member === undefined) return;
    const directory = join(stateDirectory, 'snapshots', member.clusterId);
    // A demoted node must not keep the CA key and the secrets.
    if (member.role !== 'manager') await rm(directory, { recursive: true, force: true });
    else if (snapshots.keep > 0) await saveIfDue(directory, snapshots, () => snapshotOf(managerSocket));
  };
  const periodMs = Math.min(checkPeriodMsMax, snapshots.intervalHours * hourMs);
  const timer = setTimeout(() => {
    void check()
      .catch((error: unknown) => log.warn({ err: error }, 'failed to save a scheduled snapshot; retrying'))
      .then(() => timer.refresh());
  }, periodMs).unref();
}

async function* snapshotOf(socket: string): AsyncGenerator<Uint8Array> {
  const control = connect('Control', { address: `unix:${socket}` });
  try {
    for await (const { data } of control.snapshot({}, { timeoutMs: snapshotTimeoutMs })) yield data;
  } finally {
    control.close();
  }
}

/** Older snapshots are deleted only once the new one is durable. */
export async function saveIfDue(
  directory: string,
  { intervalHours, keep }: AgentConfig['snapshots'],
  take: () => AsyncIterable<Uint8Array>,
): Promise<void> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const names = (await readdir(directory)).filter((name) => /^\d{8}T[\d.]+Z\.snapshot$/.test(name));
  const newestFirst = names
    .sort()
    .reverse()
    .map((name) => join(directory, name));
  for (const path of newestFirst) {
    if (Math.abs(Date.now() - (await stat(path)).mtimeMs) < intervalHours * hourMs) return;
  }
  const partial = join(directory, 'partial');
  try {
    await writeFile(partial, take(), { mode: 0o600, flush: true });
    await rename(partial, join(directory, `${new Date().toISOString().replaceAll(/[-:]/g, '')}.snapshot`));
  } finally {
    await rm(partial, { force: true });
  }
  await fsyncDirectory(directory);
  for (const path of newestFirst.slice(keep - 1)) await rm(path);
}
