import { X509Certificate } from 'node:crypto';
import type { ClientCredential } from '../../../proto/gen/tallship/v1/ClientCredential.ts';
import { isEqual } from '../../../proto/model/index.ts';
import { commandLengthMax, commandOf, nameOf, suggest, timeText, type Check, type Remedy } from '../check.ts';
import type { Facts } from '../facts/index.ts';
import { nodeStatsCheck } from './node-stats.ts';
import { dayMs, risk, riskDelays } from './risk.ts';

/** How long before its expiry a credential is listed. It stays listed for as long afterwards, because its holder may still be using it. */
const credentialWarningMs = 7 * dayMs;
const rootWarningsMs = [90 * dayMs, 30 * dayMs, 7 * dayMs] as const;

function expiryText(expiresAtMs: number, nowMs: number): string {
  return `${nowMs < expiresAtMs ? 'expires' : 'expired'} at ${timeText(expiresAtMs)}`;
}

/** The name that is suggested for a credential's replacement: `ci-2` for `ci`, and `ci-3` for `ci-2`. */
function nextName(name: string): string {
  const [, base = name, number = '1'] = /^(.+)-(\d{1,6})$/.exec(name) ?? [];
  return `${base.slice(0, 56)}-${Number(number) + 1}`;
}

/** The command that creates a credential with the same rights. If that is too long for a message, the command that shows those rights. */
function createRemedy({ role, scope, createdAtMs, expiresAtMs }: ClientCredential, name: string): Remedy {
  const flags = (flag: string, values: readonly string[] = []): string[] => values.flatMap((value) => [flag, value]);
  const days = Math.round((expiresAtMs - createdAtMs) / dayMs);
  const rights = [flags('--stack', scope?.stacks), flags('--domain', scope?.domains), flags('--grant', scope?.grants)];
  // Keep the lifetime, unless it is so short that the new credential would be listed at once.
  const lifetime = days * dayMs > credentialWarningMs ? ['--expires', `${days}d`] : [];
  const remedy = suggest('credential create', '--role', role, ...rights.flat(), ...lifetime, name);
  return commandOf(remedy).length <= commandLengthMax ? remedy : suggest('credential ls');
}

/** Detects client credentials that expire soon, or have just expired. Its subjects are their names. */
export const credentialExpiring: Check = {
  kind: 'credential-expiring',
  ...riskDelays,
  subjects: (view) => view.list('CREDENTIAL').map(({ id }) => id),
  affected: ({ kind, object }, view) =>
    kind === 'CREDENTIAL' ? [object.id, ...credentialExpiring.subjects(view)] : [],
  judge(view, name, { nowMs }) {
    const credential = view.get('CREDENTIAL', name)?.details;
    if (credential === undefined) return { state: 'removed', cause: 'the credential was revoked' };
    const { expiresAtMs, role, scope } = credential;
    const stepsMs = [-credentialWarningMs, -dayMs, 0, credentialWarningMs].map((offsetMs) => expiresAtMs + offsetMs);
    const grade = stepsMs.filter((atMs) => nowMs >= atMs).length;
    const nextMs = stepsMs[grade];
    if (nextMs === undefined) return { state: 'removed', cause: 'the credential expired a week ago' };
    if (grade === 0) return { state: 'ok', cause: 'the credential was replaced', expiresAtMs: nextMs };
    const isSuccessor = (other: ClientCredential): boolean =>
      other.role === role && isEqual(other.scope, scope) && other.expiresAtMs > Math.max(expiresAtMs, nowMs);
    let free = nextName(name);
    let other = view.get('CREDENTIAL', free)?.details;
    while (other !== undefined && !isSuccessor(other)) other = view.get('CREDENTIAL', (free = nextName(free)))?.details;
    const advice =
      other === undefined
        ? {
            cause: 'its holder has no access after that; create a new credential, and give it to the holder',
            remedy: createRemedy(credential, nowMs < expiresAtMs ? free : name),
          }
        : {
            cause: `credential ${other.name} has the same rights; revoke the old one once its holder uses the new one`,
            remedy: suggest('credential revoke', name),
          };
    const title = `credential ${name} ${expiryText(expiresAtMs, nowMs)}`;
    return risk({ object: name, title, ...advice, grade }, { expiresAtMs: nextMs });
  },
};

export const caExpiring: Check = {
  kind: 'ca-expiring',
  ...riskDelays,
  subjects: () => ['root'],
  affected: ({ kind }) => (kind === 'CLUSTER' ? ['root'] : []),
  judge(view, object, { nowMs }) {
    const pem = view.cluster()?.rootCertificate ?? '';
    if (!pem.includes('BEGIN CERTIFICATE')) return { state: 'removed', cause: 'the cluster has no root CA' };
    const expiresAtMs = Date.parse(new X509Certificate(pem).validTo);
    const stepsMs = [...rootWarningsMs, 0].map((warningMs) => expiresAtMs - warningMs);
    const grade = stepsMs.filter((atMs) => nowMs >= atMs).length;
    const timing = { expiresAtMs: stepsMs[grade] ?? Infinity };
    if (grade === 0) return { state: 'ok', cause: 'the root CA was replaced', ...timing };
    const description = {
      object,
      title: `the root CA ${expiryText(expiresAtMs, nowMs)}`,
      cause: 'it is not renewed automatically; a rotation replaces it, all node certificates and the join tokens',
      remedy: suggest('cluster ca', '--rotate'),
      grade,
    };
    return risk(description, timing);
  },
};

/** Detects nodes that have let half of the time for renewing their certificate pass. */
export function nodeCertificateExpiring(facts: Facts): Check {
  return nodeStatsCheck(facts, 'node-certificate-expiring', (node, { stats }, { nowMs }) => {
    const { certificateRenewAtMs: renewAtMs, certificateExpiresAtMs: expiresAtMs } = stats;
    if (renewAtMs === undefined || expiresAtMs === undefined)
      return { state: 'removed', cause: 'the node does not report its certificate' };
    if (nowMs < (renewAtMs + expiresAtMs) / 2) return { state: 'ok', cause: 'the certificate was renewed' };
    const object = nameOf(node);
    return risk({
      object,
      title: `the certificate of node ${object} ${expiryText(expiresAtMs, nowMs)}`,
      cause: `it was due for renewal at ${timeText(renewAtMs)}; the agent's log says why the renewal fails`,
      remedy: suggest('machine ssh', object, 'sudo', 'journalctl', '-u', 'tsagent', '-n', '50'),
      nodeIds: [node.id],
      grade: Number(expiresAtMs - nowMs < dayMs),
    });
  });
}
