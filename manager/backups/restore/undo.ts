import { command } from '../../../proto/base/text/command-line.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { describeSource } from '../../../proto/model/index.ts';
import type { Restore, RestoreItem } from '../../../proto/model/backups/restore.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import type { RestoreScope } from '../../../proto/gen/tallship/v1/RestoreScope.ts';
import { restoreScopeOf } from '../../../proto/model/legacy/restore-scope.ts';
import type { View } from '../../store/index.ts';
import { describeAll, stateOn, successorOf } from '../../volumes/inventory/node-inventory.ts';
import { explainAbsence, keptOn, type Kept } from '../../volumes/kept/index.ts';
import { moveGroupOf } from '../../volumes/move/group.ts';
import { Volumes } from '../../volumes/volumes.ts';
import { currentHolder, requireUsable } from './hosts.ts';
import { describeKeptStandbys } from './standbys.ts';
import { isUp } from './state.ts';

/** The restore that has undone the one with this ID. */
function undoOf(view: View, id: string): Restore | undefined {
  const undoes = ({ undo }: RestoreScope): boolean => undo !== '' && id.startsWith(undo);
  return view.list('RESTORE').find((one) => one.status.isSwitched && undoes(restoreScopeOf(one)));
}

/** Where the data is that a restore has replaced. */
interface Previous {
  readonly nodeId: string;
  readonly hostname: string;
  /** Whether the restore went to another node, so that the data stayed under its own name. */
  readonly hasLeft: boolean;
}

function presentIdOf(view: View, nodeId: string, hostname: string): string {
  return successorOf(view, nodeId, hostname)?.id ?? nodeId;
}

function previousOf(view: View, item: RestoreItem): Previous | undefined {
  const { kept } = item;
  const hasLeft = item.previousNodeId !== '' && item.previousNodeId !== item.nodeId;
  if (!hasLeft && kept === '') return undefined;
  const [formerId, hostname] = hasLeft ? [item.previousNodeId, item.previousHostname] : [item.nodeId, item.hostname];
  return { nodeId: presentIdOf(view, formerId, hostname), hostname, hasLeft };
}

/** Whether the undo of the restore that has left a copy would return to it. A restore to another node may leave other copies too. */
export function isNeededByUndo(view: View, { operation, location, nodeId, hostname }: Kept): boolean {
  const restore = operation.cause === 'CAUSE_RESTORE' ? view.get('RESTORE', operation.id) : undefined;
  if (restore === undefined || undoOf(view, restore.id) !== undefined) return false;
  return restore.status.items.some((item) => {
    const previous = previousOf(view, item);
    return (
      previous?.nodeId === presentIdOf(view, nodeId, hostname) &&
      location === (previous.hasLeft ? item.data.source : item.kept)
    );
  });
}

/**
 * Plans an undo, which is a restore from the data that an earlier restore kept. An undo also keeps what it replaces, so it can be undone in
 * turn.
 */
export function undoItems(restore: Restore, view: View): RestoreItem[] {
  const { id, status, deploymentId, version } = restore;
  const refusal = (reason: string): AppError => new AppError('failedPrecondition', `cannot undo ${id}: ${reason}`);
  if (!status.isSwitched) throw refusal('that restore has changed no data');
  // A deployment has replaced the specs together with the data, so only a rollback undoes both.
  if (deploymentId !== undefined) {
    const stack = deploymentId.slice(0, deploymentId.lastIndexOf('/'));
    throw refusal(
      `it was part of a deploy or rollback; undo it with \`tsctl stack rollback --with-data\` to a revision of ${command('stack', 'history', stack)}, which sets the later writes aside`,
    );
  }
  const undo = undoOf(view, id);
  if (undo !== undefined) {
    const reversal = command('backup', 'restore', '--undo', undo.id.slice(0, 12));
    throw refusal(`that restore was already undone; to reverse the undo, run ${reversal}`);
  }
  const noData = (reason: string): AppError => refusal([reason, ...describeKeptStandbys(restore, view)].join('; '));
  const volumes = new Volumes(view);
  const items = status.items.flatMap((item): RestoreItem[] => {
    const { data, kept } = item;
    const previous = previousOf(view, item);
    if (previous === undefined) return [];
    const { nodeId, hostname, hasLeft } = previous;
    const node = view.get('NODE', nodeId);
    const subject = `the previous data of ${describeSource(data.source, item.anonymous)}`;
    if (!isUp(node)) throw refusal(`${subject} is on ${hostname}, which is ${node === undefined ? 'gone' : 'down'}`);
    requireUsable(node);
    // A report from before the end of the restore may not list the kept data yet. The node then checks when the undo begins.
    const isReported = (view.get('NODE_STORAGE', nodeId)?.version ?? 0) > version;
    const absence = !hasLeft && isReported ? explainAbsence(view, node, kept) : undefined;
    if (absence !== undefined) throw refusal(`${absence}; for other data to restore, see ${command('backup', 'ls')}`);
    if (
      hasLeft &&
      (keptOn(view, node, data.source).operation.id !== id || stateOn(view, node, data.source) !== 'STORAGE_USED')
    )
      throw noData(`${hostname} no longer has ${subject} under that name; see \`tsctl volume ls --cluster\``);
    const previousNodeId = currentHolder(volumes, data, presentIdOf(view, item.nodeId, item.hostname));
    const previousHostname = previousNodeId && volumes.hostnameOf(previousNodeId, data.source);
    const origin = hasLeft ? 'ORIGIN_STALE' : 'ORIGIN_KEPT';
    const nodes = { nodeId, hostname, previousNodeId, previousHostname };
    return [{ ...item, ...nodes, origin, from: hasLeft ? '' : kept, bytes: 0, kept: '' }];
  });
  if (items.length === 0) throw noData('that restore has replaced no data');
  const split = items.map((item) => explainSplit(item, items, volumes)).find(Boolean);
  if (split !== undefined) throw refusal(split);
  return items;
}

/**
 * Says why an item cannot return to its node, if its data has moved since the restore together with data that the undo would leave behind.
 * Data on a node that is down stays behind whatever the user does.
 */
function explainSplit(item: RestoreItem, items: readonly RestoreItem[], volumes: Volumes): string | undefined {
  const { data, origin, nodeId, hostname, previousNodeId, previousHostname } = item;
  if (origin !== 'ORIGIN_KEPT' || previousNodeId === nodeId || !isUp(volumes.view.get('NODE', previousNodeId)))
    return undefined;
  const { sources } = moveGroupOf([data.source], previousNodeId, volumes);
  const left = sources.filter((source) => !items.some((one) => isWithin(source, one.data.source)));
  if (left.length === 0) return undefined;
  return (
    `the previous data of ${describeSource(data.source, item.anonymous)} is on ${hostname}, but its services also need ` +
    `${describeAll(left, volumes.view)} on ${previousHostname}; first move the data back with ${command('volume', 'move', data.source, hostname)}`
  );
}
