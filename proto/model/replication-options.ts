/** The only place where the labels for a volume's replication and backup are read. */
import { nanosecondsPerMs, parseDuration } from '../base/duration.ts';
import type { ServiceSpec } from '../gen/tallship/v1/ServiceSpec.ts';
import type { TaskSpec } from '../gen/tallship/v1/TaskSpec.ts';
import { accessLabel } from './data-access.ts';
import { isDisposable } from './data-mounts.ts';
import { disposableLabel } from './service-options.ts';

/** The total number, including the one in use. */
export const copiesLabel = 'tallship.copies';
export const intervalLabel = 'tallship.copies.interval';
export const failoverLabel = 'tallship.failover';
export const maxAgeLabel = 'tallship.failover.max-age';
export const backupLabel = 'tallship.backup';

/** The cluster stores these by volume name, so they can change after the volume was created. */
export const settingLabels: readonly string[] = [copiesLabel, intervalLabel, failoverLabel, maxAgeLabel, backupLabel];

export type Labels = Readonly<Record<string, string>>;

export interface ReplicationOptions {
  /** 1 means no replication. */
  readonly copies: number;
  readonly intervalMs: number;
  readonly failover: 'manual' | 'auto';
  /** For an automatic failover, the oldest that a copy may be when its owner is found lost. */
  readonly maxAgeMs: number;
  readonly backup: boolean;
}

export const defaultReplicationOptions: ReplicationOptions = {
  copies: 1,
  intervalMs: 30_000,
  failover: 'manual',
  maxAgeMs: 300_000,
  backup: true,
};

/** The owner sends every snapshot to each standby in turn. */
const copiesMax = 9;
const durationMs = { min: 1000, max: 7 * 86_400_000 };

function parseCopies(text = ''): number | undefined {
  return /^[1-9]\d*$/.test(text) && Number(text) <= copiesMax ? Number(text) : undefined;
}

function parseMs(text = ''): number | undefined {
  const ms = Math.round((parseDuration(text) ?? 0) / nanosecondsPerMs);
  return ms >= durationMs.min && ms <= durationMs.max ? ms : undefined;
}

/** An invalid value counts as absent: it is refused on input, but an earlier release may have stored one. */
export function volumeOptionsOf(labels: Labels): ReplicationOptions {
  const defaults = defaultReplicationOptions;
  return {
    copies: parseCopies(labels[copiesLabel]) ?? defaults.copies,
    intervalMs: parseMs(labels[intervalLabel]) ?? defaults.intervalMs,
    failover: labels[failoverLabel] === 'auto' ? 'auto' : 'manual',
    maxAgeMs: parseMs(labels[maxAgeLabel]) ?? defaults.maxAgeMs,
    backup: labels[backupLabel] !== 'false',
  };
}

export function pickVolumeLabels(labels: Labels): Record<string, string> {
  return Object.fromEntries(Object.entries(labels).filter(([key]) => settingLabels.includes(key)));
}

export function withoutSettings(labels: Labels): Record<string, string> {
  return Object.fromEntries(Object.entries(labels).filter(([key]) => !settingLabels.includes(key)));
}

/** The cluster applies these labels to a volume that is in use, so they are no reason to replace a task. */
export function withoutVolumeSettings(spec: TaskSpec): TaskSpec {
  const mounts = spec.container.mounts.map((mount) => ({
    ...mount,
    volumeLabels: withoutSettings(mount.volumeLabels),
  }));
  return { ...spec, container: { ...spec.container, mounts } };
}

const duration = {
  accepts: (text: string): boolean => parseMs(text) !== undefined,
  advice: 'a duration from 1s to 168h, such as 30s or 5m',
};
const valueRules = new Map([
  [
    copiesLabel,
    {
      accepts: (text: string) => parseCopies(text) !== undefined,
      advice: `the total number of copies, from 1 to ${copiesMax}`,
    },
  ],
  [intervalLabel, duration],
  [failoverLabel, { accepts: (text: string) => ['manual', 'auto'].includes(text), advice: 'manual or auto' }],
  [maxAgeLabel, duration],
  [backupLabel, { accepts: (text: string) => ['true', 'false'].includes(text), advice: 'true or false' }],
]);
const knownLabels = [...settingLabels, accessLabel, disposableLabel];

function problemsOfLabel([key, value]: [string, string]): string[] {
  const rule = valueRules.get(key);
  if (rule?.accepts(value) === false) return [`invalid ${key} ${JSON.stringify(value)}; use ${rule.advice}`];
  // A misspelled label would leave the data unprotected without a sign.
  const isOurs = /^\s*tal+ship[._-]/i.test(key);
  if (!isOurs || knownLabels.includes(key)) return [];
  return [`unknown volume label ${JSON.stringify(key)}; the labels are ${knownLabels.join(', ')}`];
}

export interface VolumeDefinition {
  readonly driver?: string;
  readonly options?: Labels;
}

/** What is wrong with a volume's labels, apart from the services that mount it. */
export function problemsOfVolumeLabels(labels: Labels, definition: VolumeDefinition = {}): string[] {
  const problems = Object.entries(labels).flatMap(problemsOfLabel);
  if (problems.length > 0) return problems;
  const { copies, failover, intervalMs, maxAgeMs } = volumeOptionsOf(labels);
  const obstacle = copies > 1 ? obstacleToCopies(labels, definition) : undefined;
  if (obstacle !== undefined) return [`${copiesLabel} cannot be used on ${obstacle}`];
  if (failover === 'manual') return [];
  if (copies === 1) return [`${failoverLabel}=auto needs ${copiesLabel} of 2 or more`];
  return maxAgeMs > intervalMs
    ? []
    : [`${maxAgeLabel} (${maxAgeMs / 1000}s) must be longer than ${intervalLabel} (${intervalMs / 1000}s)`];
}

/** The kind of volume, if it is one that cannot be replicated. */
export function obstacleToCopies(labels: Labels, { driver = '', options = {} }: VolumeDefinition): string | undefined {
  if (isDisposable(labels)) return 'a disposable volume';
  if (driver !== '' && driver !== 'local') return `a volume of the driver ${JSON.stringify(driver)}`;
  if (options['type'] === 'tmpfs') return 'a tmpfs volume, which keeps no data';
  if (options['device']) return 'a volume with a device, whose data is outside the pool';
  return options['size'] ? 'a volume with a size, which is a file system of its own' : undefined;
}

export function problemsOfMountLabels({ labels, task: { container } }: ServiceSpec): string[] {
  const misplaced = [copiesLabel, intervalLabel, failoverLabel, maxAgeLabel]
    .filter((key) => key in labels || key in container.labels)
    .map((key) => `${key} has no effect on a service or container; put it on the volume`);
  const ofMounts = container.mounts.flatMap(({ source, target, volumeLabels, volumeDriver, volumeOptions }) => {
    const problems = problemsOfVolumeLabels(volumeLabels, { driver: volumeDriver, options: volumeOptions });
    const [setting] = Object.keys(pickVolumeLabels(volumeLabels));
    if (source === '' && setting !== undefined)
      return [`${setting} needs a named volume, but the one at ${target} is anonymous`];
    return problems.map((problem) => `volume ${source || target}: ${problem}`);
  });
  return [...misplaced, ...ofMounts];
}
