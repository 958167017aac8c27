/** Answers what the cluster would lose without a node. */
import type { Departure } from '../../../proto/gen/tallship/v1/Departure.ts';
import type { VolumeCopy } from '../../../proto/gen/tallship/v1/VolumeCopy.ts';
import { anonymousToMove, departingData } from '../../../proto/model/cluster/departure.ts';
import { isAgentStopped } from '../../../proto/model/cluster/shutdown.ts';
import { isWanted, type Node } from '../../../proto/model/index.ts';
import { AppError, type Implementation } from '../../../proto/rpc/index.ts';
import { find } from '../../../proto/rpc/objects/find.ts';
import { divergedVolumesOf, repositoryHostOf } from '../../protection/index.ts';
import { fitsElsewhere, tryPlacement } from '../../scheduler/index.ts';
import { previewTransaction, storageOf, type Store, type View } from '../../store/index.ts';
import { applyMoveRequest, unfinishedTasks } from '../../volumes/index.ts';
import { dataOf, disposesOf } from '../../volumes/inventory/data-inventory.ts';
import { entryOn } from '../../volumes/inventory/node-inventory.ts';
import { leftBehindOn } from '../../volumes/inventory/slot-holders.ts';
import { keptOn, strandingWarning } from '../../volumes/kept/index.ts';
import { managersMin, wantsFailover } from '../../volumes/replication/fence.ts';
import { isStaleOn } from '../../volumes/volumes.ts';
import { listVolumeCopies } from '../data/leftovers.ts';

export function departuresService(store: Store): Implementation<'Departures'> {
  return { PlanDeparture: async ({ nodeId }) => departureOf(store.view(), find(store.view(), 'NODE', nodeId)) };
}

export function departureOf(view: View, node: Node): Departure {
  // `unpinned` has the volumes that slots have left behind. Released commands remove a dead host in spite of those.
  const isLeft = ({ nodeId, source, status }: VolumeCopy): boolean =>
    nodeId === node.id &&
    status !== 'unpinned' &&
    leftBehindOn(view, node, source) !== undefined &&
    entryOn(view, node, source)?.slotMount !== undefined;
  const data = departingData(
    node.id,
    listVolumeCopies(view).filter((copy) => !isLeft(copy)),
  );
  const repository = repositoryHostOf(view);
  const voters = view.managers().filter(({ manager }) => manager?.voter);
  const unpinned = unpinnedOn(view, node).filter(({ source }) =>
    data.onlyCopies.every((copy) => copy.source !== source || copy.status === 'unpinned'),
  );
  const strandedServices = strandedServicesOf(view, node);
  return {
    ...data,
    unpinned,
    expendableSources: storageOf(view, node).entries.flatMap(({ source, state }) =>
      state === 'STORAGE_EMPTY' || state === 'STORAGE_DISPOSABLE' ? source : [],
    ),
    divergedSources: divergedSourcesOf(view, node),
    backupDirectory: repository?.node?.id === node.id ? repository.path : '',
    floatingIps: view.list('FLOATING_IP').flatMap(({ id, lease }) => (lease?.nodeId === node.id ? id : [])),
    moveRefusals: moveRefusalsOf(view, node, data.onlyCopies, anonymousToMove(node, { unpinned, strandedServices })),
    strandedServices,
    unsentSources: unsentSourcesOf(view, node),
    checkpointWarnings: checkpointWarningsOf(view, node),
    isThirdVoter: node.manager?.voter === true && voters.length === managersMin,
  };
}

function checkpointWarningsOf(view: View, node: Node): Record<string, string> {
  const warnings = storageOf(view, node).entries.flatMap(({ source }) => {
    const warning = strandingWarning(view, node.id, source);
    return warning === undefined ? [] : [[source, warning] as const];
  });
  return Object.fromEntries(warnings);
}

function divergedSourcesOf(view: View, node: Node): string[] {
  return storageOf(view, node).entries.flatMap(({ source, state }) => {
    const wasReplaced = isStaleOn(view.get('VOLUME', source), node.id) && !keptOn(view, node, source).writesPassedOn;
    const hasFailedOver = divergedVolumesOf(source, view).some((one) => one.nodeId === node.id && one.isPending);
    return state === 'STORAGE_USED' && (wasReplaced || hasFailedOver) ? source : [];
  });
}

function unpinnedOn(view: View, node: Node): Departure['unpinned'] {
  return storageOf(view, node).entries.flatMap(({ source, state, slotMount }) => {
    const service = slotMount && view.get('SERVICE', slotMount.serviceId);
    if (service === undefined || state !== 'STORAGE_USED') return [];
    return dataOf(service, view).flatMap((entry) =>
      entry.source === source &&
      entry.nodeId === node.id &&
      entry.anonymous !== undefined &&
      !disposesOf(service.spec, [source, entry.target])
        ? { source, mount: entry.anonymous, isCurrent: entry.exclusion === '' }
        : [],
    );
  });
}

/** Tries the moves one after another, because they compete for the room on the other nodes. */
function moveRefusalsOf(
  view: View,
  from: Node,
  copies: readonly VolumeCopy[],
  unpinned: Departure['unpinned'],
): Record<string, string> {
  const used = copies.filter(({ services, status }) => services.length > 0 && status !== 'unpinned');
  let planned = view;
  const refusals = [...used, ...unpinned].flatMap(({ source }) => {
    try {
      planned = previewMove(planned, from, source);
      return [];
    } catch (error) {
      if (!(error instanceof AppError)) throw error;
      return [[source, error.message] as const];
    }
  });
  return Object.fromEntries(refusals);
}

/** Returns a view in which the tasks of a volume take up room on the target of its move. Throws if the move would be refused. */
function previewMove(view: View, from: Node, source: string): View {
  const id = `trial ${source}`;
  const begun = previewTransaction(view, (tx) =>
    applyMoveRequest(tx, { id, source, from, tryPlacement, cancel: false }),
  );
  const move = begun.get('VOLUME_MOVE', id);
  if (move === undefined) return begun;
  return previewTransaction(begun, (tx) => {
    for (const task of unfinishedTasks(from.id, begun)) {
      if (move.members.some(({ serviceId, slot }) => serviceId === task.serviceId && slot === task.slot))
        tx.patch('TASK', task.id, { nodeId: move.toId });
    }
  });
}

function strandedServicesOf(view: View, { id }: Node): string[] {
  const tasks = unfinishedTasks(id, view).filter(
    (task) => isWanted(task) && view.get('SERVICE', task.serviceId)?.spec.mode === 'REPLICATED',
  );
  const byService = new Map(tasks.map((task) => [task.serviceName, task]));
  return [...byService].flatMap(([name, task]) => (fitsElsewhere(view, task) ? [] : name)).toSorted();
}

export function unsentSourcesOf(view: View, node: Node): string[] {
  if (!isAgentStopped(node)) return [];
  return view
    .lookup('VOLUME', 'node', node.id)
    .flatMap(({ id, ownerNodeId }) => (ownerNodeId === node.id && wantsFailover(id, view) ? id : []));
}
