import { Counter, Gauge, Histogram, type Registry } from 'prom-client';
import type { RaftStatus } from './types.ts';

const roles = ['follower', 'preCandidate', 'candidate', 'leader'] as const;

export interface RaftMetrics {
  /** Seconds until a write to the log was durable. */
  readonly syncSeconds: Histogram;
  /** Seconds from a proposal until it was applied here. */
  readonly proposalSeconds: Histogram;
  /** Seconds between a heartbeat and its answer, by peer. */
  readonly roundTripSeconds: Histogram<'peer'>;
  readonly refusals: Counter<'kind'>;
  readonly bytesSent: Counter<'peer'>;
  readonly snapshots: Counter<'event'>;
}

/** Registers the metrics of one member; what `status` tells is read when somebody asks, and nothing before there is one. */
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
  return {
    syncSeconds: new Histogram({
      name: 'tallship_raft_sync_seconds',
      help: 'Latency of a durable log write',
      buckets,
      registers,
    }),
    proposalSeconds: new Histogram({
      name: 'tallship_raft_proposal_seconds',
      help: 'Latency from proposal to apply',
      buckets,
      registers,
    }),
    roundTripSeconds: new Histogram({
      name: 'tallship_raft_round_trip_seconds',
      help: 'Heartbeat round-trip time',
      labelNames: ['peer'],
      buckets,
      registers,
    }),
    refusals: new Counter({
      name: 'tallship_raft_refusals_total',
      help: 'Peer messages rejected by this member',
      labelNames: ['kind'],
      registers,
    }),
    bytesSent: new Counter({
      name: 'tallship_raft_sent_bytes_total',
      help: 'Bytes sent to other members',
      labelNames: ['peer'],
      registers,
    }),
    snapshots: new Counter({
      name: 'tallship_raft_snapshots_total',
      help: 'Snapshots taken, sent, restored and failed',
      labelNames: ['event'],
      registers,
    }),
  };
}
