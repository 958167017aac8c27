/** Lists the copies of data that services write to, node by node. */
import type { BackupSource } from '../../../proto/gen/tallship/v1/BackupSource.ts';
import type { RestoreItem } from '../../../proto/gen/tallship/v1/RestoreItem.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { versionOf } from '../../../proto/model/cluster/format-version.ts';
import { dataLocationOf } from '../../../proto/model/data/project-data.ts';
import { setAsideAdvice } from '../../../proto/model/data/set-aside.ts';
import {
  describeSource,
  normalizeSource,
  ownerOfSlot,
  writableMountsOf,
  type DataMount,
  type Service,
  type SpecMount,
} from '../../../proto/model/index.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import type { View } from '../../store/index.ts';
import { dataOf } from '../../volumes/inventory/data-inventory.ts';
import { isFoundPath, isMissing, isRolledBack, stateOn } from '../../volumes/inventory/node-inventory.ts';
import { Users } from '../../volumes/inventory/users.ts';
import { slotOfCopy } from '../../volumes/recovery/marks.ts';
import { copyOn, currentCopies } from '../../volumes/volumes.ts';

export interface LocalCopy {
  readonly data: BackupSource;
  readonly nodeId: string;
  readonly hostname: string;
  /** The mounts through which the listed services write to the copy. */
  readonly uses: readonly { readonly service: string; readonly slot: number; readonly target: string }[];
  /** Why the copy cannot be read now. Empty if it can. */
  readonly obstacle: string;
}

export function hostnameOf(view: View, nodeId: string): string {
  return view.get('NODE', nodeId)?.description.hostname ?? nodeId;
}

/** Whether `inner` is a directory below `outer`, on the same node. */
export function contains(outer: Pick<LocalCopy, 'data' | 'nodeId'>, inner: typeof outer): boolean {
  return outer.nodeId === inner.nodeId && inner.data.source.startsWith(`${outer.data.source}/`);
}

/** The copies that have data, except disposable ones. */
export function localCopiesOf(view: View, services: readonly Service[]): LocalCopy[] {
  const found = new Map<string, LocalCopy>();
  for (const service of services)
    for (const { source, target, slot, anonymous, nodeId: onlyId, exclusion } of dataOf(service, view)) {
      if (exclusion !== '' || isReadOnlyAt(service.spec, source, target)) continue;
      const volume = view.get('VOLUME', source);
      const nodeIds =
        onlyId === undefined ? currentCopies(volume ?? { copies: [] }).map((one) => one.nodeId) : [onlyId];
      for (const nodeId of nodeIds) {
        const obstacle = obstacleTo(view, source, nodeId);
        if (obstacle === undefined) continue;
        const copySlot = volume === undefined || onlyId !== undefined ? 0 : slotOfCopy(volume, nodeId);
        const data = sourceOf({ source, isAnonymous: anonymous !== undefined }, copySlot, anonymous);
        const { uses = [] } = { ...found.get(`${nodeId} ${source}`) };
        const own = { service: service.spec.name, slot, target };
        const hostname = hostnameOf(view, nodeId);
        found.set(`${nodeId} ${source}`, { data, nodeId, hostname, uses: [...uses, own], obstacle });
      }
    }
  return [...found.values()];
}

/** The mounts through which a service writes to a network file system or a file of the host. No node keeps a copy of such data. */
export function sharedDataOf(view: View, service: Service): SpecMount[] {
  const isShared = (source: string): boolean =>
    view.tasksOfService(service.id).some(({ nodeId }) => {
      const node = view.get('NODE', nodeId);
      return node !== undefined && stateOn(view, node, source) === 'STORAGE_SHARED';
    });
  return writableMountsOf(ownerOfSlot(service, 1)).filter(({ source, isRemote }) => isRemote || isShared(source));
}

/** Whether the spec only reads the source. A project directory has one entry for all the mounts below it. */
function isReadOnlyAt({ task }: ServiceSpec, source: string, target: string): boolean {
  const own = task.container.mounts.filter(
    (mount) => normalizeSource(mount.target) === target || (mount.project?.dataRoot ?? mount.source) === source,
  );
  return own.length > 0 && own.every(({ readOnly }) => readOnly);
}

/** Why a node's current copy cannot be read, or an empty string if it can. Undefined if the copy has no data. */
function obstacleTo(view: View, source: string, nodeId: string): string | undefined {
  const node = view.get('NODE', nodeId);
  const copy = copyOn(view.get('VOLUME', source) ?? { copies: [] }, nodeId);
  if (node === undefined) return `${copy?.hostname ?? nodeId} has left the cluster`;
  const { hostname } = node.description;
  if (isMissing(view, node, source, copy)) return `it is missing on ${hostname}`;
  if (stateOn(view, node, source) !== 'STORAGE_USED') return undefined;
  if (node.status.state !== 'READY') return `${hostname} is down`;
  if (versionOf(node) < 5) return `${hostname} is too old; upgrade it`;
  return isRolledBack(copy) ? `the copy on ${hostname} is outdated` : '';
}

function sourceOf(
  fields: Partial<BackupSource>,
  slot: number | undefined,
  anonymous?: BackupSource['anonymous'],
): BackupSource {
  const given = { ...fields, ...(slot !== undefined && { slot }), ...(anonymous && { anonymous }) };
  return decode('BackupSource', encode('BackupSource', given));
}

/** The item of a restore that replaces a copy where it is. */
export function itemFor(
  view: View,
  { data, nodeId }: Pick<LocalCopy, 'data' | 'nodeId'>,
  origin: Pick<RestoreItem, 'origin' | 'from'>,
): RestoreItem {
  const hostname = hostnameOf(view, nodeId);
  const nodes = { nodeId, hostname, previousNodeId: nodeId, previousHostname: hostname };
  const item = { data, ...origin, ...nodes, ...(data.anonymous && { anonymous: data.anonymous }) };
  return decode('RestoreItem', encode('RestoreItem', item));
}

/** The item of a restore that fills the source of a new mount from `copy`, on the same node and for the same slots. */
export function itemInstead(
  view: View,
  copy: LocalCopy,
  { source, mount }: DataMount,
  origin: RestoreItem['origin'],
): RestoreItem {
  const { nodeId, data: old, uses } = copy;
  const createdAt = new Date(Date.now()).toISOString();
  const data = sourceOf({ source, labels: mount.volumeLabels, options: mount.volumeOptions, createdAt }, old.slot);
  const claims = (view.get('VOLUME', old.source)?.claims ?? [])
    .filter((claim) => claim.nodeId === nodeId && uses.some(({ service }) => service === claim.service))
    .map((claim) => ({ ...claim, nodeId: '' }));
  return {
    ...itemFor(view, { data, nodeId }, { origin, from: old.source }),
    previousNodeId: '',
    previousHostname: '',
    claims,
    projectKey: dataLocationOf(mount)?.rootKey ?? '',
  };
}

/** Whether any node has data under this name, other than a stale copy. */
export function hasDataAnywhere(view: View, source: string): boolean {
  const volume = view.get('VOLUME', source) ?? { copies: [] };
  return view.list('NODE').some((node) => {
    const isStale = copyOn(volume, node.id)?.state === 'COPY_STALE';
    return !isStale && ['STORAGE_USED', 'STORAGE_FOUND'].includes(stateOn(view, node, source) ?? '');
  });
}

/** Why a source for which `hasDataAnywhere` is true cannot take other data. */
export function describeOccupied(view: View, source: string): string {
  const [user] = Users.of(view).sharing(source);
  if (user !== undefined)
    return `${describeSource(source)} already has data, which service ${user.spec.name} uses; mount a new one`;
  const removal = isFoundPath(view, source) ? '' : `, or ${setAsideAdvice(source)}`;
  return `${describeSource(source)} already has data, or has been in use; to use that data, deploy without --copy-data or --upgrade-data; otherwise mount a new one${removal}`;
}
