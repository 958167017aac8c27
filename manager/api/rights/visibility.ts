/** Decides which objects are visible to a credential that is limited to stacks. */
import type { CredentialScope } from '../../../proto/gen/tallship/v1/CredentialScope.ts';
import type { KnownKind, ObjectOfKind, Service } from '../../../proto/model/index.ts';
import { hasStack, isGranted } from '../../../proto/model/rights/rights.ts';
import type { ObjectIndex } from '../../../proto/rpc/objects/find.ts';
import type { View } from '../../store/index.ts';
import { ownsVolume, stackOfObject } from './ownership.ts';

/**
 * Whether a scoped credential can see an object. Visible are the cluster, its nodes, the objects of the scope's stacks, and objects that
 * were granted.
 */
export function isObjectVisible(
  view: View,
  scope: CredentialScope,
  kind: KnownKind,
  object: ObjectOfKind[KnownKind],
): boolean {
  if ('rootCertificate' in object || 'description' in object) return true;
  if (hasStack(scope, stackOfObject(view, object))) return true;
  if ('serviceId' in object || kind === 'SERVICE') return false;
  const name = ('rotation' in object ? object.rotation?.name : undefined) ?? object.spec.name;
  return isGranted(scope, kind.toLowerCase(), name);
}

/**
 * Whether a scoped credential can see a volume. A volume that a service of the scope mounts is visible, because the service's spec names it
 * anyway.
 */
export function isVolumeVisible(view: View, scope: CredentialScope, source: string): boolean {
  return (
    isGranted(scope, 'volume', source) ||
    view.lookup('SERVICE', 'mounts', source).some((service) => isObjectVisible(view, scope, 'SERVICE', service)) ||
    ownsVolume(view, scope, source)
  );
}

/**
 * Whether one of the scope's services uses this network, secret or config, as it may without a grant if an admin has deployed it. A client
 * needs the name of such an object to compare the service with its Compose file.
 */
export function isUsedInScope(view: View, scope: CredentialScope, id: string): boolean {
  return view.servicesUsing(id).some((service) => isObjectVisible(view, scope, 'SERVICE', service));
}

export function visibleServices(view: View, scope: CredentialScope): Service[] {
  return view.list('SERVICE').filter((service) => isObjectVisible(view, scope, 'SERVICE', service));
}

/**
 * An index of the visible objects only. With it, `find` never returns a hidden object, and never reports a prefix as ambiguous because of
 * one. With `includesUsed`, the index also has the objects of `isUsedInScope`.
 */
export function visibleIndex(view: View, scope: CredentialScope, { includesUsed = false } = {}): ObjectIndex {
  const keep = <T extends ObjectOfKind[KnownKind]>(kind: KnownKind, objects: readonly (T | undefined)[]): T[] =>
    objects.filter(
      (object): object is T =>
        object !== undefined &&
        (isObjectVisible(view, scope, kind, object) || (includesUsed && isUsedInScope(view, scope, object.id))),
    );
  return {
    get: (kind, id) => keep(kind, [view.get(kind, id)])[0],
    list: (kind) => keep(kind, view.list(kind)),
    withIdPrefix: (kind, prefix) => keep(kind, view.withIdPrefix(kind, prefix)),
    byName: (kind, name) => keep(kind, [view.byName(kind, name)])[0],
    nodesWithHostname: (hostname) => view.nodesWithHostname(hostname),
    tasksOfService: (id) => keep('TASK', view.tasksOfService(id)),
    tasksOfNode: (id) => keep('TASK', view.tasksOfNode(id)),
  };
}
