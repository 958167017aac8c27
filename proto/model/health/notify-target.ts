import type { NotifyTargetSpec } from '../../gen/tallship/v1/NotifyTargetSpec.ts';

export const targetTypes: readonly string[] = ['json', 'slack', 'ntfy', 'heartbeat'];

export const clusterNameLengthMax = 40;

const secretLengthMax = 4096;
const intervalMs = { min: 10_000, max: 24 * 3_600_000 } as const;

export function isTargetName(name: string): boolean {
  return /^[a-zA-Z0-9][\w.-]{0,62}$/.test(name);
}

/**
 * Says why a notification target is invalid, if it is. The message quotes no value, because a secret may have been given in the wrong
 * place.
 */
export function problemOfTarget(spec: NotifyTargetSpec): string | undefined {
  if (!isTargetName(spec.name))
    return 'invalid target name: use up to 63 letters, digits, `_`, `.` and `-`, and start with a letter or digit';
  if (!targetTypes.includes(spec.type)) return `invalid target type: use ${targetTypes.join(', ')}`;
  if (spec.type !== 'heartbeat' && spec.intervalMs !== 0) return 'only a target of type heartbeat has an interval';
  if (spec.type === 'heartbeat' && !(spec.intervalMs >= intervalMs.min && spec.intervalMs <= intervalMs.max))
    return 'the interval must be between 10s and 24h';
  if (spec.type === 'heartbeat' && spec.clusterName !== '') return 'a heartbeat carries no cluster name';
  if (spec.type === 'heartbeat' && spec.risks !== undefined) return 'a heartbeat carries no risks';
  if (spec.clusterName.length > clusterNameLengthMax)
    return `the cluster name can have at most ${clusterNameLengthMax} characters`;
  if (Math.max(spec.url.length, spec.token.length) > secretLengthMax)
    return `the URL and the token can each have at most ${secretLengthMax} characters`;
  if (!/^[!-~]*$/.test(spec.token)) return 'invalid token: it must be one word of ASCII characters, without `Bearer`';
  return problemOfUrl(spec);
}

function problemOfUrl({ type, url, token }: NotifyTargetSpec): string | undefined {
  if (!/^https?:\/\/\S+$/i.test(url) || !URL.canParse(url))
    return 'invalid URL: it must start with http:// or https://, name a host, and have no spaces or line breaks';
  const { username, password, pathname } = new URL(url);
  if (username + password !== '' && token !== '') return 'give either a token or a user and password in the URL';
  try {
    decodeURIComponent(`${username}:${password}`);
  } catch {
    return 'invalid URL: write a `%` in the user or password as %25';
  }
  return type === 'ntfy' && pathname.endsWith('/') ? 'an ntfy URL must end with the topic' : undefined;
}
