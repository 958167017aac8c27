/** Reads the conditions of nodes. The scheduler, the proxies, failover, `doctor` and the status all decide by these functions. */
import type { Node } from '../objects.ts';
import { knownFault, type Fault } from './faults/fault.ts';

export function conditionsOf({ description }: Pick<Node, 'description'>): Fault[] {
  return description.conditions.flatMap((stored) => knownFault(stored) ?? []);
}

/** Whether a node lacks something that tasks need. Such a node is still `READY`, because its agent answers. */
export function isSick(node: Pick<Node, 'description'>): boolean {
  return conditionsOf(node).length > 0;
}
