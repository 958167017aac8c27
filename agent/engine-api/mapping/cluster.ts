import { nanosecondsPerMs } from '../../../proto/base/text/duration.ts';
import type { ClusterSpec } from '../../../proto/gen/tallship/v1/ClusterSpec.ts';
import type { DataSpec } from '../../../proto/gen/tallship/v1/DataSpec.ts';
import type { NodeSpec } from '../../../proto/gen/tallship/v1/NodeSpec.ts';
import { convert, fields, key, sparse } from './mapping.ts';
import { choice, count, flag, invalid, map, number, text, toMs, uint32, word } from './values.ts';

export const nodeSpec = fields<NodeSpec>({
  labels: key('Labels', map),
  role: key('Role', choice({ WORKER: 'worker', MANAGER: 'manager' })),
  availability: key('Availability', choice({ ACTIVE: 'active', PAUSE: 'pause', DRAIN: 'drain' })),
});

const bytes = convert(
  text,
  (base64): Buffer => Buffer.from(base64, 'base64'),
  (data) => Buffer.from(data).toString('base64'),
);

export const dataSpec = fields<DataSpec>({
  name: key('Name', word),
  labels: key('Labels', map),
  data: sparse('Data', bytes),
  templateDriver: sparse('Templating.Name', text),
});

/** A period in nanoseconds, in which 0 means unset, because clients send 0 for a period that they do not set. */
const period = convert(
  number,
  (ns) => toMs(ns) || undefined,
  (ms) => ms * nanosecondsPerMs,
);
const delay = convert(
  number,
  (ns, context) => (ns < 0 ? invalid(context, 'must not be negative') : toMs(ns)),
  (ms) => ms * nanosecondsPerMs,
);
const history = convert(
  number,
  (limit, context) => (limit < 0 ? invalid(context, 'unlimited history is not supported') : limit),
  Number,
);

export const clusterSpec = fields<ClusterSpec>({
  name: key('Name', word),
  taskHistory: key('Orchestration.TaskHistoryRetentionLimit', history, 5),
  snapshotInterval: key('Raft.SnapshotInterval', count),
  keepOldSnapshots: key('Raft.KeepOldSnapshots', uint32),
  logEntriesForSlowFollowers: sparse('Raft.LogEntriesForSlowFollowers', count, 10_000),
  heartbeatPeriodMs: key('Dispatcher.HeartbeatPeriod', period, 1e9),
  certificateLifetimeMs: key('CAConfig.NodeCertExpiry', period, 90 * 24 * 3600e9),
  forceRotate: key('CAConfig.ForceRotate', count),
  autolock: key('EncryptionConfig.AutoLockManagers', flag, false),
  // These fields are Tallship extensions, which appear in the output only when they are set.
  dataPathEncryption: key('DataPath.Encryption', flag),
  dataPathKeyGeneration: key('DataPath.KeyGeneration', uint32),
  dataPathDetours: key('DataPath.Detours', flag),
  networkLayout: key('NetworkLayout', text),
  evictionDelayMs: key('Dispatcher.EvictionDelay', delay),
  massEvictionIntervalMs: key('Dispatcher.MassEvictionInterval', delay),
  fenceLeaseMs: key('Dispatcher.FenceLease', delay),
  standbyRenewal: key('Dispatcher.StandbyRenewal', flag),
  auditRetentionMs: key('Audit.Retention', delay),
  rebalanceDelayMs: key('Orchestration.RebalanceDelay', delay),
  copyIntervalMs: key('Orchestration.CopyInterval', delay),
  releaseWatchMs: key('Orchestration.ReleaseWatch', delay),
  previewsMax: key('Orchestration.MaxPreviews', uint32),
  // Docker's API has the address pools and the data path port outside the spec, and accepts them only when the cluster is created.
  addressPools: 'unmapped',
  dataPathPort: 'unmapped',
  meshSubnet: 'unmapped',
});
