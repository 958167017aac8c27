/** The only place where the labels for a volume's replication and backup are read. */
import type { ClusterSpec } from '../../gen/tallship/v1/ClusterSpec.ts';
import type { ServiceSpec } from '../../gen/tallship/v1/ServiceSpec.ts';
import type { TaskSpec } from '../../gen/tallship/v1/TaskSpec.ts';
import { isDisposable } from './data-mounts.ts';
import { checkLabels, errorsOf, pickLabels } from '../labels/check.ts';
import { label, readLabel } from '../labels/table.ts';
import type { Labels } from '../labels/types.ts';

/** The label for the total number of a volume's copies, including the copy in use. */
export const copiesLabel = label.copies.key;
export const intervalLabel = label.interval.key;
export const failoverLabel = label.failover.key;
export const maxAgeLabel = label.maxAge.key;
export const backupLabel = label.backup.key;

/** The labels that hold a volume's settings. The cluster stores them by volume name, so they can change after the volume was created. */
export const settingLabels: readonly string[] = [copiesLabel, intervalLabel, failoverLabel, maxAgeLabel, backupLabel];

export type { Labels };

export interface ReplicationOptions {
  /** The total number of copies, including the copy in use. 1 means no replication. */
  readonly copies: number;
  /** The longest time between two copies. Whatever judges the age of a copy uses this; see `intervalMsMinOf` for the shortest. */
  readonly intervalMs: number;
  readonly failover: 'manual' | 'auto';
  /** Set by `tallship.failover: fast`, which is automatic failover with a short lease and a short default replication interval. */
  readonly isFast: boolean;
  /**
   * The maximum age that a standby copy may have for an automatic failover to use it. The age is measured when the node that owns the
   * volume is found to be lost.
   */
  readonly maxAgeMs: number;
  readonly backup: boolean;
}

const fastIntervalMs = 1000;
/** The setting `copyIntervalMs` of a new cluster. */
export const copyIntervalMsDefault = 2000;

export function volumeOptionsOf(labels: Labels): ReplicationOptions {
  const failover = readLabel(labels, label.failover);
  const isFast = failover === 'fast';
  return {
    copies: readLabel(labels, label.copies),
    intervalMs: intervalMsOf(labels),
    failover: isFast ? 'auto' : failover,
    isFast,
    maxAgeMs: readLabel(labels, label.maxAge),
    backup: readLabel(labels, label.backup),
  };
}

/** The longest time between two copies. Without an interval label, it is short enough for the volume's failover. */
function intervalMsOf(labels: Labels): number {
  const [intervalMs, failover] = [readLabel(labels, label.interval), readLabel(labels, label.failover)];
  if (intervalLabel in labels || failover === 'manual') return intervalMs;
  if (failover === 'fast') return fastIntervalMs;
  const maxAgeMs = readLabel(labels, label.maxAge);
  // Leave half of a short `max-age` for the transfer, and for detecting a failure.
  return maxAgeMs > intervalMs ? intervalMs : Math.max(fastIntervalMs, Math.floor(maxAgeMs / 2));
}

/** The time between two copies while they are cheap. The cluster's setting applies to automatic failover without an interval label. */
export function intervalMsMinOf(labels: Labels, cluster: ClusterSpec | undefined): number {
  const { failover, intervalMs } = volumeOptionsOf(labels);
  if (failover === 'manual' || intervalLabel in labels) return intervalMs;
  return Math.min(intervalMs, cluster?.copyIntervalMs ?? intervalMs);
}

export function problemsOfCopyInterval({ copyIntervalMs: ms }: ClusterSpec): string[] {
  const { intervalMs: msMax } = volumeOptionsOf({});
  if (ms === undefined || (ms >= fastIntervalMs && ms <= msMax)) return [];
  const range = `between ${fastIntervalMs / 1000}s and ${msMax / 1000}s`;
  return [
    `the copy interval of ${ms / 1000}s is not ${range}; for a longer one, give a volume the label ${intervalLabel}`,
  ];
}

/** The failover label with its value, for messages: for example, `tallship.failover=auto`. */
export function describeFailoverLabel(labels: Labels): string {
  return `${failoverLabel}=${readLabel(labels, label.failover)}`;
}

export function pickVolumeLabels(labels: Labels): Record<string, string> {
  return pickLabels(labels, (key) => settingLabels.includes(key));
}

export function withoutSettings(labels: Labels): Record<string, string> {
  return pickLabels(labels, (key) => !settingLabels.includes(key));
}

/**
 * Removes the volume setting labels from a task spec. The cluster applies those labels to a volume in use, so changing them is no reason to
 * replace a task.
 */
export function withoutVolumeSettings(spec: TaskSpec): TaskSpec {
  const mounts = spec.container.mounts.map((mount) => ({
    ...mount,
    volumeLabels: withoutSettings(mount.volumeLabels),
  }));
  return { ...spec, container: { ...spec.container, mounts } };
}

export interface VolumeDefinition {
  readonly driver?: string;
  readonly options?: Labels;
}

/** What is wrong with a volume's labels, apart from the services that mount it. */
export function problemsOfVolumeLabels(labels: Labels, definition: VolumeDefinition = {}): string[] {
  const problems = errorsOf(checkLabels('volume', labels));
  for (const { key } of [label.keptFrom, label.clonedFrom])
    if (key in labels) problems.push(`label ${key} is reserved for Tallship`);
  if (problems.length > 0) return problems;
  const { copies, failover, intervalMs, maxAgeMs } = volumeOptionsOf(labels);
  const obstacle = copies > 1 ? obstacleToCopies(labels, definition) : undefined;
  if (obstacle !== undefined) return [`${copiesLabel} cannot be used on ${obstacle}`];
  if (failover === 'manual') return [];
  if (copies === 1) return [`${describeFailoverLabel(labels)} needs ${copiesLabel} of 2 or more`];
  return maxAgeMs > intervalMs
    ? []
    : [`${maxAgeLabel} (${maxAgeMs / 1000}s) must be longer than ${intervalLabel} (${intervalMs / 1000}s)`];
}

/** If a volume cannot be replicated, describes its kind for the error message, as in "a disposable volume". */
export function obstacleToCopies(labels: Labels, { driver = '', options = {} }: VolumeDefinition): string | undefined {
  if (isDisposable(labels)) return 'a disposable volume';
  if (driver !== '' && driver !== 'local') return `a volume of the driver ${JSON.stringify(driver)}`;
  if (options['type'] === 'tmpfs') return 'a tmpfs volume, which keeps no data';
  if (options['device']) return 'a volume with a device, whose data is outside the pool';
  return options['size'] ? 'a volume with a size, which is a file system of its own' : undefined;
}

export function problemsOfMountLabels({ task: { container } }: ServiceSpec): string[] {
  return container.mounts.flatMap(({ source, target, volumeLabels, volumeDriver, volumeOptions }) => {
    const [setting] = Object.keys(pickVolumeLabels(volumeLabels));
    if (source === '' && setting !== undefined)
      return [`${setting} needs a named volume, but the one at ${target} is anonymous`];
    const problems = problemsOfVolumeLabels(volumeLabels, { driver: volumeDriver, options: volumeOptions });
    return problems.map((problem) => `volume ${source || target}: ${problem}`);
  });
}
