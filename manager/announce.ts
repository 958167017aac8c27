import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import * as z from 'zod';
import type { Log, Running } from '../proto/base/index.ts';
import { connect, type Credentials } from '../proto/rpc/index.ts';
import type { ManagerConfig } from './config.ts';
import type { RaftNode } from './raft/index.ts';

export interface AnnounceOptions {
  readonly config: Pick<ManagerConfig, 'nodeId' | 'advertiseAddress' | 'membershipFile'>;
  readonly raft: Pick<RaftNode, 'status'>;
  readonly credentials: () => Credentials;
  readonly log: Log;
}

const periodMs = 1000;
const timeoutMs = 5000;
const membership = z.object({ managers: z.array(z.string()) });

/**
 * Managers that moved at the same time have only each other's old addresses in their logs. While there is no leader,
 * this one also announces itself at the addresses that its agent has from the leader or from `tsctl cluster reconnect`.
 */
export function startAnnouncing(options: AnnounceOptions): Running {
  const stopped = new AbortController();
  const { signal } = stopped;
  const run = async (): Promise<void> => {
    while (await sleep(periodMs, true, { signal }).catch(() => false)) {
      await announce(options, signal).catch((error: unknown) =>
        options.log.debug({ err: error }, 'cannot read the manager addresses'),
      );
    }
  };
  const done = run();
  return {
    async stop() {
      stopped.abort();
      await done;
    },
  };
}

async function announce({ config, raft, credentials }: AnnounceOptions, stopped: AbortSignal): Promise<void> {
  const { leader, members, raftId, clusterId, epoch } = raft.status();
  if (leader !== undefined || config.membershipFile === undefined) return;
  const { managers } = membership.parse(JSON.parse(await readFile(config.membershipFile, 'utf8')));
  const sender = { raftId, nodeId: config.nodeId, address: config.advertiseAddress };
  const known = [sender, ...members.filter((member) => member.raftId !== raftId)].map(({ address }) => address);
  const greet = async (address: string): Promise<void> => {
    const client = connect('RaftTransport', { address, credentials: credentials() });
    const stream = client.stream({ signal: stopped });
    const timer = setTimeout(() => stream.cancel(), timeoutMs);
    try {
      // The receiver notes our address, and its next message tells us its own.
      await stream.write({ clusterId, epoch, sender });
      stream.end();
      await stream.answer;
    } finally {
      clearTimeout(timer);
      client.close();
    }
  };
  await Promise.allSettled(managers.filter((address) => !known.includes(address)).map(greet));
}
