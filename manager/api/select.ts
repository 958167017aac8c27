import type { KnownKind, ObjectOfKind } from '../../proto/model/index.ts';
import type { ListRequest } from '../../proto/gen/tallship/v1/ListRequest.ts';
import { isRecord, type View } from '../store/index.ts';
import { nameOf } from './resolve.ts';

type AnyObject = ObjectOfKind[KnownKind];
export type Scope = Pick<ListRequest, 'serviceIds' | 'nodeIds'>;

/** Whether an object belongs to these services and nodes. Kinds that have to do with neither always do. */
export function isInScope(kind: KnownKind, object: AnyObject, { serviceIds, nodeIds }: Scope): boolean {
  const serviceId = 'serviceId' in object ? object.serviceId : kind === 'SERVICE' ? object.id : undefined;
  const nodeId = 'nodeId' in object ? object.nodeId : kind === 'NODE' ? object.id : undefined;
  return isAnyOf(serviceIds, serviceId) && isAnyOf(nodeIds, nodeId);
}

function isAnyOf(wanted: readonly string[], value: string | undefined): boolean {
  return wanted.length === 0 || value === undefined || wanted.includes(value);
}

function labelsOf(object: AnyObject): Readonly<Record<string, string>> {
  if ('labels' in object) return object.labels;
  return 'spec' in object && 'labels' in object.spec ? object.spec.labels : {};
}

function hasLabel(object: AnyObject, wanted: string): boolean {
  const labels = labelsOf(object);
  const at = wanted.indexOf('=');
  const key = at < 0 ? wanted : wanted.slice(0, at);
  return Object.hasOwn(labels, key) && (at < 0 || labels[key] === wanted.slice(at + 1));
}

/** The objects that a request asks for, oldest first. */
export function select<K extends KnownKind>(
  view: View,
  kind: K,
  request: Omit<ListRequest, 'kind'>,
): ObjectOfKind[K][] {
  return candidates(view, kind, request)
    .filter((object) => !isRecord(object) && isAnyOf(request.ids, object.id) && isInScope(kind, object, request))
    .filter((object) => request.names.length === 0 || request.names.includes(nameOf(kind, object)))
    .filter((object) => request.labels.every((label) => hasLabel(object, label)))
    .toSorted((a, b) => a.createdAtMs - b.createdAtMs);
}

/** Tasks are many: an index narrows them first. */
function candidates<K extends KnownKind>(view: View, kind: K, { serviceIds, nodeIds }: Scope): ObjectOfKind[K][] {
  if (kind !== 'TASK') return view.list(kind);
  if (serviceIds.length > 0) return serviceIds.flatMap((id) => view.tasksOfService(id)) as ObjectOfKind[K][];
  if (nodeIds.length > 0) return nodeIds.flatMap((id) => view.tasksOfNode(id)) as ObjectOfKind[K][];
  return view.list(kind);
}
