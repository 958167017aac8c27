/** A drain waits for a running job. Until the job has ended, the node counts as paused for the services that the job needs. */
import { isFinal, isWanted, type Node, type Task } from '../../proto/model/index.ts';
import { describeJobWait } from '../store/index.ts';
import type { FindNode } from './slot.ts';

interface Nodes {
  readonly findNode: FindNode;
  readonly nodes: () => readonly Node[];
}

interface Snapshot extends Nodes {
  /** The tasks of one service. */
  readonly tasks: readonly Task[];
  readonly jobs?: { readonly blockingStop: (tasks: readonly Task[]) => Task | undefined };
}

export interface PostponedDrains extends Nodes {
  /** Why the service's tasks stay on a drained node, by node ID. */
  readonly waits: ReadonlyMap<string, string>;
}

/** The nodes as the plan of one service must see them. */
export function postponeDrains({ tasks, findNode, nodes, jobs }: Snapshot): PostponedDrains {
  const drained = tasks.filter(
    (task) => isWanted(task) && !isFinal(task.status.state) && findNode(task.nodeId)?.spec.availability === 'DRAIN',
  );
  const waits = new Map<string, string>();
  for (const [nodeId, own] of Map.groupBy(drained, (task) => task.nodeId)) {
    const job = jobs?.blockingStop(own);
    if (job !== undefined) waits.set(nodeId, describeJobWait(job));
  }
  if (waits.size === 0) return { waits, findNode, nodes };
  const paused = (node: Node): Node =>
    waits.has(node.id) ? { ...node, spec: { ...node.spec, availability: 'PAUSE' } } : node;
  const findPaused: FindNode = (id) => {
    const node = findNode(id);
    return node && paused(node);
  };
  return { waits, findNode: findPaused, nodes: () => nodes().map(paused) };
}
