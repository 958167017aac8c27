/** Says what the data on a node is, and which operation has left it there. */
import type { KeptCause } from '../../../proto/gen/tallship/v1/KeptCause.ts';
import type { Node } from '../../../proto/model/index.ts';
import type { View } from '../../store/index.ts';
import { describeUnknownCause, inferKept } from '../legacy/kept-copies.ts';
import { copyOn } from '../volumes.ts';
import { recordOn, type Kept } from './table.ts';

const nouns: Readonly<Record<Exclude<KeptCause, 'CAUSE_UNKNOWN'>, string>> = {
  CAUSE_DEPLOY: 'deploy',
  CAUSE_UPGRADE: 'upgrade',
  CAUSE_ROLLBACK: 'rollback',
  CAUSE_UPDATE: 'service update',
  CAUSE_REMOVAL: 'removal',
  CAUSE_RESTORE: 'restore',
  CAUSE_MOVE: 'move',
  CAUSE_FAILOVER: 'failover',
  CAUSE_CHOICE: 'choice of another copy',
  CAUSE_RESCHEDULING: 'restart on another node',
};

/** What a node's volume or directory is, provided that no service uses it. */
export function keptOn(view: View, node: Node, source: string): Kept {
  const record = recordOn(view, node, source) ?? movedTo(view, node, source);
  if (record?.form !== 'KEPT_STALE') return record ?? inferKept(view, node, source);
  // The writes that a move has passed on are gone again if the current copy has been lost or replaced since.
  const { isSuperseded = false } = { ...copyOn(view.get('VOLUME', source) ?? { copies: [] }, node.id) };
  return { ...record, writesPassedOn: record.writesPassedOn && isSuperseded };
}

/** The record of a volume that was unmounted on another node, and has moved to this one since. */
function movedTo(view: View, node: Node, source: string): Kept | undefined {
  if (view.get('VOLUME', source)?.ownerNodeId !== node.id) return undefined;
  return view.lookup('KEPT_COPY', 'location', source).find(({ form }) => form === 'KEPT_UNMOUNTED');
}

/** The words before the name of the data that a copy was set aside from, such as `restore of`. */
export function describeCause({ operation: { cause }, location }: Kept): string {
  return cause === 'CAUSE_UNKNOWN' ? describeUnknownCause(location) : `${nouns[cause]} of`;
}

/** The state that an operation's copies have kept, such as `before the rollback to revision 4`. Undefined if the operation is unknown. */
export function describeOperation({ operation: { cause, targetRevision } }: Kept): string | undefined {
  if (cause === 'CAUSE_UNKNOWN') return undefined;
  return `before the ${nouns[cause]}${targetRevision ? ` to revision ${targetRevision}` : ''}`;
}
