import { isExpectedBack, rebootMsMax } from '../../../proto/model/cluster/shutdown.ts';
import type { Node } from '../../../proto/model/index.ts';
import type { View } from '../../store/index.ts';
import { covered, flapMs, nameOf, nodeFlapMs, tsctl, unknown, type Check, type Verdict } from '../check.ts';
import { reportMsMax } from '../risks/node-stats.ts';
import { spaceAdvice } from '../risks/space.ts';

/** Returns a node, or undefined once it has left the cluster or was removed. */
export function memberOf(view: View, nodeId: string): Node | undefined {
  const node = view.get('NODE', nodeId);
  return node?.status.hasLeft === true ? undefined : node;
}

const nodeRemoved: Verdict = { state: 'removed', cause: 'the node is no longer in the cluster' };

const ofNodes: Pick<Check, 'subjects' | 'affected'> = {
  subjects: (view) => view.list('NODE').map(({ id }) => id),
  affected: ({ kind, object }) => (kind === 'NODE' ? [object.id] : []),
};

export const nodeDown: Check = {
  ...ofNodes,
  kind: 'node-down',
  delayMs: nodeFlapMs,
  // List the problem at once, because the dispatcher has already waited for several heartbeats.
  listDelayMs: 0,
  judge(view, nodeId) {
    const node = memberOf(view, nodeId);
    if (node === undefined) return nodeRemoved;
    if (node.status.state === 'READY') return { state: 'ok', cause: 'the node is ready again' };
    if (node.status.state !== 'DOWN') return unknown;
    const object = nameOf(node);
    const cause = node.status.message || 'it sends no heartbeats';
    const command = tsctl('node', 'ps', object);
    const title = `node ${object} is down`;
    const description = { object, title, cause, command, nodeIds: [nodeId] };
    // A host that was shut down has handed its work over. Whatever it could not hand over is a problem of its own.
    if (isExpectedBack(node))
      return { state: 'failing', description: { ...description, isRisk: true }, delayMs: rebootMsMax + flapMs };
    return { state: 'failing', description: { ...description, isCritical: true } };
  },
};

export const managerUnreachable: Check = {
  ...ofNodes,
  kind: 'manager-unreachable',
  delayMs: nodeFlapMs,
  judge(view, nodeId) {
    const node = memberOf(view, nodeId);
    if (node === undefined) return nodeRemoved;
    if (node.manager?.reachability !== 'UNREACHABLE') return { state: 'ok', cause: 'the leader reaches it again' };
    if (node.status.state !== 'READY') return covered;
    const object = nameOf(node);
    const description = {
      object,
      title: `the manager on node ${object} is unreachable`,
      cause:
        'its agent is connected, but its manager does not answer the leader, so it does not count toward the quorum',
      command: tsctl('doctor'),
      nodeIds: [nodeId],
    };
    return { state: 'failing', description };
  },
};

function spaceCheck(
  kind: string,
  what: string,
  causeOf: (description: Node['description']) => string | undefined,
  prunableBytesOf?: (nodeId: string, nowMs: number) => number | undefined,
): Check {
  const judge = (view: View, nodeId: string, { nowMs }: { nowMs: number }): Verdict => {
    const node = memberOf(view, nodeId);
    if (node === undefined) return nodeRemoved;
    if (node.status.state !== 'READY') return unknown;
    const cause = causeOf(node.description);
    if (cause === undefined) return { state: 'ok', cause: `the ${what} has enough space again` };
    const object = nameOf(node);
    const title = `the ${what} of node ${object} is filling up`;
    const prunableBytes = prunableBytesOf?.(nodeId, nowMs);
    return {
      state: 'failing',
      description: { object, title, ...spaceAdvice(object, cause, prunableBytes), nodeIds: [nodeId] },
      ...(prunableBytes !== undefined && { expiresAtMs: nowMs + reportMsMax }),
    };
  };
  return { ...ofNodes, kind, delayMs: () => flapMs, judge };
}

export function diskLow(): Check {
  /** The nodes whose last report says that a prune would end their disk pressure. */
  const prunable = new Map<string, { readonly bytes: number; readonly atMs: number }>();
  const check = spaceCheck(
    'disk-low',
    'disk',
    ({ diskPressure }) => diskPressure && `${diskPressure}, so the node takes no new tasks`,
    (nodeId, nowMs) => {
      const { bytes, atMs = -Infinity } = { ...prunable.get(nodeId) };
      return nowMs < atMs + reportMsMax ? bytes : undefined;
    },
  );
  return {
    ...check,
    observeStats(_, { nodeId, stats }, nowMs) {
      if (stats === undefined) return [];
      if (stats.prunableBytes === undefined) return prunable.delete(nodeId) ? [nodeId] : [];
      prunable.set(nodeId, { bytes: stats.prunableBytes, atMs: nowMs });
      return [nodeId];
    },
  };
}

export const poolLow = spaceCheck('pool-low', 'volume pool', ({ poolPressure }) => poolPressure);
