/** The service labels that control backups. */
import { nanosecondsPerMs, parseDuration } from '../base/duration.ts';
import { normalizeSource } from './data-source.ts';

export interface BackupLabels {
  readonly isEnabled: boolean;
  /** Sources, or the paths at which the service mounts them. */
  readonly excluded: readonly string[];
  readonly dump: readonly string[] | undefined;
  readonly restore: readonly string[] | undefined;
  /** Absent for the default. */
  readonly freezeTimeoutMs: number | undefined;
  readonly dumpTimeoutMs: number;
  readonly problems: readonly string[];
}

export const defaultFreezeTimeoutMs = 10_000;
export const freezeTimeoutMsMax = 600_000;
const defaultDumpTimeoutMs = 6 * 3_600_000;
const dumpTimeoutMsMax = 48 * 3_600_000;

const prefix = 'tallship.backup';
const known = ['', '.exclude', '.dump', '.restore', '.freeze-timeout', '.dump-timeout'].map((name) => prefix + name);

/** Without `pipefail`, `pg_dump | gzip` succeeds when the dump fails. dash lacks the option, so bash is preferred. */
const shell = [
  'sh',
  '-c',
  'if command -v bash >/dev/null; then exec bash --norc -o pipefail -c "$0"; fi; ' +
    'if (set -o pipefail) 2>/dev/null; then set -o pipefail; fi; eval "$0"',
];

export function backupLabelsOf(labels: Readonly<Record<string, string>>): BackupLabels {
  const problems = Object.keys(labels)
    .filter((name) => name.startsWith(`${prefix}.`) && !known.includes(name))
    .map((name) => `${name}: unknown label; use one of ${known.join(', ')}`);
  const read = <T>(suffix: string, expected: string, parse: (text: string) => T | undefined): T | undefined => {
    const text = labels[prefix + suffix];
    const value = text === undefined ? undefined : parse(text.trim());
    if (text !== undefined && value === undefined) problems.push(`${prefix}${suffix}: must be ${expected}`);
    return value;
  };
  const command = 'a shell command, or a JSON array of arguments';
  if (Object.hasOwn(labels, `${prefix}.dump`) !== Object.hasOwn(labels, `${prefix}.restore`))
    problems.push(`${prefix}.dump and ${prefix}.restore must be set together, so that the dump can be restored`);
  return {
    isEnabled: read('', '"true" or "false"', (text) => ['true', 'false'].find((word) => word === text)) !== 'false',
    excluded: (labels[`${prefix}.exclude`] ?? '').split(',').flatMap((name) => normalizeSource(name.trim()) || []),
    dump: read('.dump', command, parseCommand),
    restore: read('.restore', command, parseCommand),
    freezeTimeoutMs: read('.freeze-timeout', 'a duration of at most 10m', (text) => upTo(text, freezeTimeoutMsMax)),
    dumpTimeoutMs:
      read('.dump-timeout', 'a duration of at most 48h', (text) => upTo(text, dumpTimeoutMsMax)) ??
      defaultDumpTimeoutMs,
    problems,
  };
}

function upTo(text: string, limitMs: number): number | undefined {
  const durationMs = Math.round((parseDuration(text) ?? 0) / nanosecondsPerMs);
  return durationMs > 0 && durationMs <= limitMs ? durationMs : undefined;
}

export function parseCommand(text: string): string[] | undefined {
  // `[ -f x ] && …` is a shell command.
  if (!/^\[\s*["'\]]/.test(text)) return text === '' ? undefined : [...shell, text];
  try {
    const words = JSON.parse(text) as unknown[];
    return words.length > 0 && words.every((word) => typeof word === 'string') ? words : undefined;
  } catch {
    return undefined;
  }
}
