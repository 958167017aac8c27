/** When a service counts as stopped, for a deployment and for a command that scales it to 0. */
import type { ServiceSpec } from '../../gen/tallship/v1/ServiceSpec.ts';
import { compareTaskStates, isFinal, isGlobal, type Node, type Task } from '../index.ts';

export interface StopProgress {
  /** The tasks to wait for. */
  readonly stopping: readonly Task[];
  /** Where one of the remaining tasks is. */
  readonly where: string;
  /** Empty unless the only remaining tasks are on nodes that are down. */
  readonly warning: string;
}

export function isScaledToZero({ mode, replicas }: ServiceSpec): boolean {
  return !isGlobal(mode) && replicas === 0;
}

/** Whether a task has ended. That includes a task that was told to stop before it had a node, because it never starts. */
export function hasEnded({ status, nodeId, desiredState }: Task): boolean {
  return isFinal(status.state) || (nodeId === '' && compareTaskStates(desiredState, 'RUNNING') > 0);
}

/** Names the node that a task is on. */
export function whereIs(node: Node | undefined): string {
  if (node === undefined) return '';
  return `a task is on node ${node.description.hostname}${node.status.state === 'DOWN' ? ', which is down' : ''}`;
}

/** A task on a node that is down causes only a warning, so that it does not keep the rest of a stack running. */
export function judgeStop(
  name: string,
  tasks: readonly Task[],
  findNode: (id: string) => Node | undefined,
): StopProgress {
  const left = tasks.filter((task) => !hasEnded(task));
  const stopping = left.filter(({ nodeId }) => nodeId === '' || (findNode(nodeId)?.status.state ?? 'DOWN') !== 'DOWN');
  const where = whereIs(findNode((stopping[0] ?? left[0])?.nodeId ?? ''));
  const warning = stopping.length === 0 && where !== '' ? `${name}: ${where}; it may run until the node returns` : '';
  return { stopping, where, warning };
}
