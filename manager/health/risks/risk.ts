import type { Node } from '../../../proto/model/index.ts';
import { flapMs, type Check, type Description, type Verdict } from '../check.ts';

export const minuteMs = 60_000;
export const dayMs = 24 * 60 * minuteMs;

/** A risk is sent after five minutes, so that nobody is told of one that a deploy or a reboot brings about and ends. */
export const riskDelayMs = 5 * minuteMs;
export const riskDelays: Pick<Check, 'delayMs'> = { delayMs: (_, state) => (state === 'ok' ? flapMs : riskDelayMs) };

export function risk(
  description: Description,
  timing: { delayMs?: number; listDelayMs?: number; expiresAtMs?: number } = {},
): Verdict {
  return { state: 'failing', description: { ...description, isRisk: true }, ...timing };
}

/** Whether the node is in the cluster. A node that has left keeps its object until it is removed. */
export function isMember(node: Node | undefined): node is Node {
  return node !== undefined && node.status.hasLeft !== true;
}

const namesMax = 3;

/** Lists the first few distinct names, such as `a, b, c and 2 more`. */
export function namesText(names: readonly string[]): string {
  const all = [...new Set(names)];
  const shown = all.slice(0, namesMax).join(', ');
  return all.length > namesMax ? `${shown} and ${all.length - namesMax} more` : shown;
}

export function bytesText(bytes: number): string {
  const mebibytes = bytes / 1024 ** 2;
  return mebibytes < 1024 ? `${Math.round(mebibytes)} MiB` : `${(mebibytes / 1024).toFixed(1)} GiB`;
}
