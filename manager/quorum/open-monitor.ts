import { stat, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { systemClock } from '../../proto/base/index.ts';
import { connect, type Credentials } from '../../proto/rpc/index.ts';
import { probeTimeoutMs, QuorumMonitor, type LeaderStamp, type QuorumMonitorOptions } from './quorum-monitor.ts';

export interface OpenMonitorOptions extends Pick<QuorumMonitorOptions, 'raft' | 'log'> {
  readonly stateDirectory: string;
  readonly mode: 'init' | 'join' | 'restart' | 'recover';
  readonly credentials: () => Credentials;
}

/** Starts a `QuorumMonitor` on the real network and disk. */
export async function openQuorumMonitor(options: OpenMonitorOptions): Promise<QuorumMonitor> {
  const { raft, log, credentials } = options;
  const ask: QuorumMonitorOptions['ask'] = ({ address }, signal) => {
    // Use a new connection for each probe, because an old one may be waiting out its reconnection backoff.
    const client = connect('Quorum', { address, credentials: credentials() });
    return client.getLeaderlessPeriod({}, { signal, timeoutMs: probeTimeoutMs }).finally(() => client.close());
  };
  return new QuorumMonitor({ raft, log, ask, clock: systemClock, stamp: await openLeaderStamp(options) });
}

/**
 * Keeps the time at which the manager last had a leader as the modification time of an empty file, which costs no Raft write. A new member
 * ignores the file of an earlier membership.
 */
async function openLeaderStamp({ stateDirectory, mode }: OpenMonitorOptions): Promise<LeaderStamp> {
  const path = join(stateDirectory, 'leader-seen');
  const found = mode === 'init' || mode === 'join' ? undefined : await stat(path).catch(() => undefined);
  return {
    initialMs: found?.mtimeMs,
    write: (atMs) => utimes(path, atMs / 1000, atMs / 1000).catch(() => writeFile(path, '')),
  };
}
