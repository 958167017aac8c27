/** Reads and writes the checkpoint records of a stack. */
import { command } from '../../../proto/base/text/command-line.ts';
import type { Checkpoint } from '../../../proto/gen/tallship/v1/Checkpoint.ts';
import type { CheckpointItem } from '../../../proto/gen/tallship/v1/CheckpointItem.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { parseEmptyKept } from '../../../proto/model/data/set-aside.ts';
import { isBindSource, type Node } from '../../../proto/model/index.ts';
import { isVerified } from '../../../proto/model/stacks/revisions.ts';
import type { Transaction, View } from '../../store/index.ts';
import { stateOn, successorOf } from '../../volumes/inventory/node-inventory.ts';
import { isStaleOn } from '../../volumes/volumes.ts';
import { updateStack } from '../stack.ts';
import { hasOtherImage } from './affected.ts';
import { describeCopy } from './local-copies.ts';

export const checkpointLifeMs = 7 * 24 * 3600_000;
/** How many checkpoints of a stack keep their copies, besides those of the last healthy revision and of its `beforeFailures`. */
const copiedMax = 3;
const recordsMax = 30;

export function checkpointsOf(view: View, stack: string): readonly Checkpoint[] {
  return view.get('STACK', stack)?.checkpoints ?? [];
}

/** The item with the present node ID of its host, which may have left the cluster and joined again. */
export function onPresentNode(view: View, item: CheckpointItem): CheckpointItem {
  const former = view.get('NODE', item.nodeId);
  // An item has no hostname. Once its node is removed, the volume's copies tell the host from a clone of its disk.
  const hosts = former
    ? [former.description]
    : (view.get('VOLUME', item.data.source)?.copies ?? view.list('NODE').map(({ description }) => description));
  const [nodeId, other] = new Set(hosts.flatMap(({ hostname }) => successorOf(view, item.nodeId, hostname)?.id ?? []));
  return nodeId === undefined || other !== undefined ? item : { ...item, nodeId };
}

/** Whether a deploy has copied a service's volume or directory, or has upgraded its data into another one. */
export function wasCarriedOver(
  view: View,
  stack: string,
  { service, source }: Record<'service' | 'source', string>,
): boolean {
  return checkpointsOf(view, stack).some(
    ({ copiedSources, upgradedImages, items }) =>
      copiedSources.includes(source) ||
      (service in upgradedImages && items.some(({ data, kept }) => data.source === source && kept === '')),
  );
}

export function hasCopies({ items }: Checkpoint): boolean {
  return items.some(({ name }) => name !== '');
}

/** The record without its expiring copies, which their nodes are then asked to delete. */
export function withoutCopies(record: Checkpoint, obstacle: string): Checkpoint {
  return { ...record, items: record.items.map((item) => (item.name === '' ? item : { ...item, name: '', obstacle })) };
}

/** Returns `Revision.beforeFailures` for the stack's next revision, which has these specs. `restored` is 0 unless that is a rollback. */
export function revisionBeforeFailures(
  view: View,
  stack: string,
  specs: readonly ServiceSpec[],
  restored: number,
): number | undefined {
  const [history, records] = [view.lookup('REVISION', 'stack', stack), checkpointsOf(view, stack)];
  const hasReplacedData = records.some(
    ({ revision, items }) => revision === history.at(-1)?.summary.revision && items.some(({ kept }) => kept !== ''),
  );
  // A rollback with data also restores any damage that its target had inherited.
  if (hasReplacedData) return view.get('REVISION', `${stack}/${restored}`)?.beforeFailures;
  const healthy = history.findLast(({ summary }) => isVerified(summary));
  // Prefer the inherited revision, because the healthy one's own checkpoint may already be damaged.
  const candidates = [healthy?.beforeFailures, healthy === history.at(-1) ? undefined : healthy?.summary.revision];
  const number = candidates.find((one) => revisionsUntilCheckpoint(view, stack, one).length > 0);
  // A new image that works has accepted the data as it is.
  const isNewRelease = view
    .get('REVISION', `${stack}/${number}`)
    ?.services.some((old) => specs.some((spec) => spec.name === old.name && hasOtherImage(old, spec)));
  return isNewRelease === true && restored === 0 ? undefined : number;
}

/** The revisions that a rollback to `revision` reads: those up to the first with a checkpoint. Empty if that checkpoint has no copies. */
export function revisionsUntilCheckpoint(view: View, stack: string, revision = Infinity): number[] {
  const records = checkpointsOf(view, stack).filter((one) => one.revision >= revision && one.items.length > 0);
  const next = records.findLast((one) => one.revision === records[0]?.revision);
  if (next === undefined || !hasCopies(next)) return [];
  return Array.from({ length: next.revision - revision + 1 }, (_, at) => revision + at);
}

/** Adds a checkpoint, by default for the stack's last revision, and gives up the copies and records that are no longer needed. */
export function addCheckpoint(
  tx: Transaction,
  stack: string,
  content: Omit<Checkpoint, 'revision'> & Partial<Checkpoint>,
): void {
  const history = tx.view.lookup('REVISION', 'stack', stack);
  const [oldest = 0, revision = 0] = [history[0]?.summary.revision, history.at(-1)?.summary.revision];
  const healthy = history.findLast(({ summary }) => isVerified(summary));
  updateStack(tx, stack, ({ checkpoints }) => {
    const all = [...checkpoints.filter((one) => one.revision >= oldest), { revision, ...content }];
    const copied = all.filter(hasCopies);
    const waysBack = [healthy?.summary.revision, healthy?.beforeFailures].map((target = Infinity) => {
      const first = copied.find((one) => one.revision >= target);
      return copied.findLast((one) => one.revision === first?.revision);
    });
    const kept = [...copied.slice(-copiedMax), ...waysBack];
    const records = all.filter((one, at) => kept.includes(one) || at >= all.length - recordsMax);
    return {
      checkpoints: records.map((one) =>
        kept.includes(one) ? one : withoutCopies(one, 'newer checkpoints replaced it'),
      ),
    };
  });
}

/** Why an item cannot be restored now, although its record has it. */
export function explainLoss(view: View, item: CheckpointItem): string | undefined {
  const { data, nodeId, name, kept } = item;
  const node = view.get('NODE', nodeId);
  if (node === undefined) return `the node that had ${describeCopy(item)} has left the cluster`;
  const { hostname, storage } = node.description;
  if (node.status.state !== 'READY') return `${hostname} is down`;
  const volume = view.get('VOLUME', data.source);
  const hasMoved = data.slot === 0 && ![nodeId, '', undefined].includes(volume?.ownerNodeId);
  if (name !== '' && !storage?.checkpoints.includes(name)) return `${hostname} has deleted it`;
  const absence = name === '' ? explainAbsence(view, node, kept || data.source) : undefined;
  if (absence !== undefined || !(hasMoved || isStaleOn(volume, nodeId))) return absence;
  const advice = hasMoved
    ? `first move the data back with ${command('volume', 'move', data.source, hostname)}`
    : `${command('volume', 'ls', '--cluster')} shows its copies`;
  return `it is on ${hostname}, from where ${describeCopy(item)} has moved; ${advice}`;
}

/** Says so if a node no longer has a volume or directory that was set aside or left there. */
export function explainAbsence(view: View, node: Node, source: string): string | undefined {
  if (parseEmptyKept(source) !== undefined) return undefined;
  // A node lists a directory that it has set aside even after that is deleted, but not one on a network file system. It reports any other
  // missing one when the restore begins.
  const state = stateOn(view, node, source) ?? (isBindSource(source) ? 'STORAGE_USED' : 'STORAGE_ABSENT');
  return ['STORAGE_ABSENT', 'STORAGE_REMOVED', 'STORAGE_UNMOUNTED'].includes(state)
    ? `${source} is no longer on ${node.description.hostname}`
    : undefined;
}
