import type { Node } from '../../../proto/model/index.ts';
import type { View } from '../../store/index.ts';
import { flapMs, nameOf, nodeFlapMs, tsctl, unknown, type Check, type Verdict } from '../check.ts';

/** Undefined once the node has left or was removed. */
export function memberOf(view: View, nodeId: string): Node | undefined {
  const node = view.get('NODE', nodeId);
  return node?.status.hasLeft === true ? undefined : node;
}

export const nodeRemoved: Verdict = { state: 'removed', cause: 'the node is no longer in the cluster' };

export const ofNodes: Pick<Check, 'subjects' | 'affected'> = {
  subjects: (view) => view.list('NODE').map(({ id }) => id),
  affected: ({ kind, object }) => (kind === 'NODE' ? [object.id] : []),
};

export const nodeDown: Check = {
  ...ofNodes,
  kind: 'node-down',
  delayMs: nodeFlapMs,
  judge(view, nodeId) {
    const node = memberOf(view, nodeId);
    if (node === undefined) return nodeRemoved;
    if (node.status.state === 'READY') return { state: 'ok', cause: 'the node is ready again' };
    if (node.status.state !== 'DOWN') return unknown;
    const object = nameOf(node);
    const cause = node.status.message || 'it sends no heartbeats';
    const command = tsctl('node', 'ps', object);
    return { state: 'failing', description: { object, title: `node ${object} is down`, cause, command } };
  },
};

export const diskLow: Check = {
  ...ofNodes,
  kind: 'disk-low',
  delayMs: () => flapMs,
  judge(view, nodeId) {
    const node = memberOf(view, nodeId);
    if (node === undefined) return nodeRemoved;
    if (node.status.state !== 'READY') return unknown;
    const { diskPressure } = node.description;
    if (diskPressure === undefined) return { state: 'ok', cause: 'the disk has enough space again' };
    const object = nameOf(node);
    const description = {
      object,
      title: `the disk of node ${object} is filling up`,
      cause: `${diskPressure}, so the node takes no new tasks`,
      command: tsctl('--node', object, 'system', 'df'),
    };
    return { state: 'failing', description };
  },
};
