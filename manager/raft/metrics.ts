import { Counter, Gauge, Histogram, type Registry } from 'prom-client';
import type { RaftStatus } from './types.ts';

const roles = ['follower', 'preCandidate', 'candidate', 'leader'] as const;

export interface RaftMetrics {
  readonly syncSeconds: Histogram;
  readonly proposalSeconds: Histogram;
  readonly roundTripSeconds: Histogram<'peer'>;
  readonly refusals: Counter<'kind'>;
  readonly bytesSent: Counter<'peer'>;
  readonly snapshots: Counter<'event'>;
}

/** Registers the metrics of one member; `status` is read at each scrape, and is undefined until the member has started. */
export function createMetrics(registry: Registry, status: () => RaftStatus | undefined): RaftMetrics {
  const registers = [registry];
  const gauge = (name: string, help: string, read: (now: RaftStatus) => number): void => {
    const collect = (): void => {
      const now = status();
      if (now !== undefined) made.set(read(now));
    };
    const made: Gauge = new Gauge({ name, help, registers, collect });
  };
  gauge('tallship_raft_term', 'Current Raft term', (now) => now.term);
  gauge('tallship_raft_role', 'Follower 0, pre-candidate 1, candidate 2, leader 3', (now) => roles.indexOf(now.role));
  gauge('tallship_raft_has_leader', 'Whether a leader is known', (now) => (now.leader === undefined ? 0 : 1));
  gauge('tallship_raft_commit_lag', 'Number of uncommitted log entries', (now) => now.lastIndex - now.committed);
  gauge('tallship_raft_apply_lag', 'Number of committed entries not yet applied', (now) => now.committed - now.applied);
  gauge('tallship_raft_disk_full', 'Whether the log disk is full', (now) => (now.diskFull ? 1 : 0));
  const buckets = [0.0001, 0.0003, 0.001, 0.003, 0.01, 0.03, 0.1, 0.3, 1, 3];
  const histogram = <Label extends string>(name: string, help: string, ...labelNames: Label[]): Histogram<Label> =>
    new Histogram({ name, help, labelNames, buckets, registers });
  const counter = <Label extends string>(name: string, help: string, label: Label): Counter<Label> =>
    new Counter({ name, help, labelNames: [label], registers });
  return {
    syncSeconds: histogram('tallship_raft_sync_seconds', 'Latency of a durable log write'),
    proposalSeconds: histogram('tallship_raft_proposal_seconds', 'Latency from proposal to apply'),
    roundTripSeconds: histogram('tallship_raft_round_trip_seconds', 'Heartbeat round-trip time', 'peer'),
    refusals: counter('tallship_raft_refusals_total', 'Peer messages rejected by this member', 'kind'),
    bytesSent: counter('tallship_raft_sent_bytes_total', 'Bytes sent to other members', 'peer'),
    snapshots: counter('tallship_raft_snapshots_total', 'Snapshots taken, sent, restored and failed', 'event'),
  };
}
