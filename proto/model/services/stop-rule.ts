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

/** The tasks that must end before their service counts as stopped. Those on nodes that are down are left out, because nothing can stop them. */
export function tasksToStop(tasks: readonly Task[], findNode: (id: string) => Node | undefined): Task[] {
  const isReachable = ({ nodeId }: Task): boolean =>
    nodeId === '' || (findNode(nodeId)?.status.state ?? 'DOWN') !== 'DOWN';
  return tasks.filter((task) => !hasEnded(task) && isReachable(task));
}

/** A task on a node that is down causes only a warning, so that it does not keep the rest of a stack running. */
export function judgeStop(
  name: string,
  tasks: readonly Task[],
  findNode: (id: string) => Node | undefined,
): StopProgress {
  const stopping = tasksToStop(tasks, findNode);
  const where = whereIs(findNode((stopping[0] ?? tasks.find((task) => !hasEnded(task)))?.nodeId ?? ''));
  const warning = stopping.length === 0 && where !== '' ? `${name}: ${where}; it may run until the node returns` : '';
  return { stopping, where, warning };
}
