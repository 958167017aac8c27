import * as lab from '../../deploy/lab/index.ts';
import type { OnCall } from '../remedies/follow-remedy.ts';
import { eventually, waitLimitMs, type Cluster } from './cluster.ts';

/** An agent needs up to two minutes to confirm a fault, and the leader up to two more to list it. */
const listedMsMax = 240_000;

/** A terminal in which `type` runs shell scripts. */
export function onCallWith(type: OnCall['type']): OnCall {
  return { type, eventually: (check) => eventually('the list changes', () => check().then(() => true), listedMsMax) };
}

/** Root's terminal on a host. */
export function onCallAt(cluster: Cluster, host = 'h1'): OnCall {
  return onCallWith((command) => lab.execResult(cluster.lab, host, ['sh', '-c', command], { timeoutMs: waitLimitMs }));
}
