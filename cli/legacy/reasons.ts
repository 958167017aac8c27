import type { ServiceError } from '@grpc/grpc-js';
import { toAppError } from '../../proto/rpc/error.ts';
import type { Managers } from './managers.ts';

/** Managers send error reasons from this version on. */
const reasonsVersion = 3;
const probeTimeoutMs = 15_000;

/** A cluster's version never falls, so each connection asks only until the answer is yes. */
const upgraded = new WeakSet<Managers>();

export async function sendsReasons(managers: Managers): Promise<boolean> {
  if (upgraded.has(managers)) return true;
  const { objects } = await managers.call((api, options) => api.list({ kind: 'CLUSTER' }, options));
  if (objects.every(({ cluster }) => (cluster?.formatVersion ?? 0) >= reasonsVersion)) upgraded.add(managers);
  return upgraded.has(managers);
}

/** An `unavailable` without a reason that a manager sent, unlike that of a failed connection. It may stand for any reason. */
export function isUnexplained(error: unknown): boolean {
  const { code, reason, cause } = toAppError(error);
  const isSent = (cause as Partial<ServiceError> | undefined)?.metadata?.get('ts-code')[0] !== undefined;
  return code === 'unavailable' && reason === undefined && isSent;
}

/** Whether such an error means that there is no leader. The version cannot be read then, but that failure is the answer. */
export async function isLeaderless({ api }: Pick<Managers, 'api'>, error: unknown): Promise<boolean> {
  if (!isUnexplained(error)) return false;
  return api.list({ kind: 'CLUSTER' }, { timeoutMs: probeTimeoutMs }).then(() => false, isUnexplained);
}
