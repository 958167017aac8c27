import { Command } from 'commander';
import { releaseWatchMsDefault } from '../../../proto/model/services/release-watch.ts';
import { copyIntervalMsDefault } from '../../../proto/model/data/replication-options.ts';
import { problemsOfLayout } from '../../../proto/model/network/layout.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { parseCount, parseNanoseconds } from '../../values/quantity.ts';
import type { Context } from '../../context.ts';
import { print, printMessage } from '../../base/io.ts';
import { confirmEncryption, encryptionFlag, keyRotationFlag, type DataPathSpec } from './encryption.ts';
import { fetchUnlockKey, unlockInstructions } from './lock.ts';
import { requireSupported } from '../shared/cluster-version.ts';
import { addFlags, applyFlags, longName, take, type Flag } from '../shared/flags.ts';
import { withUnsupported } from '../shared/unsupported.ts';

/** The sections of Docker's swarm spec that flags can set. */
type SwarmSpec = DataPathSpec &
  Partial<Record<'Orchestration' | 'Dispatcher' | 'CAConfig' | 'Raft' | 'Audit', Record<string, unknown>>> & {
    MeshSubnet?: string;
    NetworkLayout?: string;
    EncryptionConfig?: { AutoLockManagers: boolean };
  };

export const noExternalCa = 'the managers sign node certificates themselves';

function setting(
  flags: string,
  description: string,
  section: Exclude<keyof SwarmSpec, 'DataPath' | 'EncryptionConfig' | 'MeshSubnet' | 'NetworkLayout'>,
  key: string,
  min = 1,
): Flag<SwarmSpec> {
  const name = longName(flags);
  const apply = (spec: SwarmSpec, text: string): void => {
    const value = take(name, flags.endsWith('<duration>') ? parseNanoseconds(text) : parseCount(text));
    // Reject 0 for settings where the API reads 0 as "unchanged".
    if (value < min) throw new AppError('invalid', `${name} must be greater than 0`);
    spec[section] = { ...spec[section], [key]: value };
  };
  return { flags, description, apply };
}

const settings: readonly Flag<SwarmSpec>[] = [
  encryptionFlag,
  {
    flags: '--data-path-detours <state>',
    description:
      'send overlay traffic through a third node while the link between two nodes is dead (default for a new cluster: on)',
    choices: ['on', 'off'],
    apply: (spec, state) => void (spec.DataPath = { ...spec.DataPath, Detours: state === 'on' }),
  },
  setting(
    '--task-history-limit <count>',
    'finished tasks to keep per replica',
    'Orchestration',
    'TaskHistoryRetentionLimit',
    0,
  ),
  setting('--max-previews <count>', 'previews that may exist at once (default: 10)', 'Orchestration', 'MaxPreviews', 0),
  setting(
    '--rebalance-delay <duration>',
    'time that a node is up before replicas spread to it; 0 turns that off (default for a new cluster: 5m)',
    'Orchestration',
    'RebalanceDelay',
    0,
  ),
  setting(
    '--copy-interval <duration>',
    'time between copies of a volume with automatic failover, from 1s to 30s (default for a new cluster: 2s)',
    'Orchestration',
    'CopyInterval',
  ),
  setting(
    '--release-watch <duration>',
    "time that an update may wait for visitors' requests while they raise no doubt, up to 3m; 0 turns their comparison off (default for a new cluster: 5s)",
    'Orchestration',
    'ReleaseWatch',
    0,
  ),
  setting('--dispatcher-heartbeat <duration>', 'interval between node heartbeats', 'Dispatcher', 'HeartbeatPeriod'),
  setting(
    '--eviction-delay <duration>',
    'time that a node is down before its tasks are replaced (default: 0s)',
    'Dispatcher',
    'EvictionDelay',
    0,
  ),
  setting(
    '--mass-eviction-interval <duration>',
    'time between evictions when many nodes go silent at once (default: 10s)',
    'Dispatcher',
    'MassEvictionInterval',
    0,
  ),
  setting(
    '--fence-lease <duration>',
    'time that a fenced task runs without a renewal; 0 restores the default (default: 8s with automatic failover and --standby-renewal on, or else 30s)',
    'Dispatcher',
    'FenceLease',
    0,
  ),
  {
    flags: '--standby-renewal <state>',
    description:
      "let a volume's standbys renew the leases of its tasks, which then outlast a lost quorum (default for a new cluster: on)",
    choices: ['on', 'off'],
    apply: (spec, state) => void (spec.Dispatcher = { ...spec.Dispatcher, StandbyRenewal: state === 'on' }),
  },
  setting('--cert-expiry <duration>', 'lifetime of node certificates', 'CAConfig', 'NodeCertExpiry'),
  setting('--audit-retention <duration>', 'time to keep audit entries (default: 90d)', 'Audit', 'Retention'),
  setting('--snapshot-interval <count>', 'log entries between Raft snapshots', 'Raft', 'SnapshotInterval'),
  setting('--max-snapshots <count>', 'old Raft snapshots to keep', 'Raft', 'KeepOldSnapshots', 0),
  {
    flags: '--mesh-subnet <cidr>',
    description: 'IPv4 /16 for the routing mesh (default: 10.255.0.0/16, unless a host network overlaps it)',
    apply: (spec, text) => void (spec.MeshSubnet = text),
  },
  {
    flags: '--network-layout <layout>',
    description:
      'layout of overlay networks that are created from now on: compose gives a container one interface, and swarm adds another for outside traffic (default for a new cluster: compose)',
    apply: (spec, text) => {
      const [problem] = problemsOfLayout('--network-layout', text);
      if (problem !== undefined) throw new AppError('invalid', problem);
      spec.NetworkLayout = text;
    },
  },
];

/** The flags that `cluster init` and `cluster update` share. */
export function withSettingFlags(command: Command): Command {
  return withUnsupported(
    addFlags(command, settings).option(
      '--autolock',
      'require an unlock key after a manager reboots; --autolock=false turns it off',
    ),
    ['--external-ca <spec>', noExternalCa],
  );
}

/** Applies the command's flags to a spec and returns it. */
export function applySettings(command: Command, spec: SwarmSpec = {}): SwarmSpec {
  applyFlags(spec, [...settings, keyRotationFlag], command);
  const { autolock } = command.opts<{ autolock?: boolean }>();
  if (autolock !== undefined) spec.EncryptionConfig = { AutoLockManagers: autolock };
  return spec;
}

export function updateCommand(context: Context): Command {
  const command = withSettingFlags(new Command('update').description('Change cluster settings'));
  return addFlags(command, [keyRotationFlag]).action(async () => {
    if (Object.keys(command.opts()).length === 0) command.error('error: specify at least one setting');
    const engine = await context.managerEngine();
    const swarm = await engine.json<{ Version: { Index: number }; Spec: SwarmSpec }>('GET', '/swarm');
    const hadAutolock = swarm.Spec.EncryptionConfig?.AutoLockManagers;
    const body = applySettings(command, swarm.Spec);
    if (command.getOptionValue('copyInterval') !== undefined)
      await requireSupported(context, 'ClusterSpec', { copyIntervalMs: copyIntervalMsDefault });
    if (command.getOptionValue('releaseWatch') !== undefined)
      await requireSupported(context, 'ClusterSpec', { releaseWatchMs: releaseWatchMsDefault });
    if (command.getOptionValue('standbyRenewal') !== undefined)
      await requireSupported(context, 'ClusterSpec', { standbyRenewal: true });
    if (command.getOptionValue('dataPathDetours') !== undefined)
      await requireSupported(context, 'ClusterSpec', { dataPathDetours: true });
    const { networkLayout } = command.opts<{ networkLayout?: string }>();
    if (networkLayout !== undefined) await requireSupported(context, 'ClusterSpec', { networkLayout });
    await engine.json('POST', '/swarm/update', { query: { version: swarm.Version.Index }, body });
    if (body.EncryptionConfig?.AutoLockManagers && !hadAutolock)
      printMessage(context.io, unlockInstructions(await fetchUnlockKey(engine)));
    await confirmEncryption(context, command);
    print(context.io, 'Cluster updated.');
  });
}
