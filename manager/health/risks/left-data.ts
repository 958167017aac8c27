import type { StorageEntry } from '../../../proto/gen/tallship/v1/StorageEntry.ts';
import { isJob } from '../../../proto/model/index.ts';
import { leftDataOf, slotVolumesOn } from '../../volumes/inventory/data-inventory.ts';
import { storageOf } from '../../store/index.ts';
import { nameOf, tsctl, type Check } from '../check.ts';
import { allServices, serviceOf, serviceRemoved } from '../checks/services.ts';
import { isMember, minuteMs, namesText, risk, riskDelays } from './risk.ts';

/** Detects a service whose task has moved to another node without its anonymous volume. */
export const dataLeftBehind: Check = {
  kind: 'data-left-behind',
  ...riskDelays,
  subjects: allServices,
  affected({ kind, object, previous }, view) {
    if (kind === 'SERVICE') return [object.id];
    if (kind === 'TASK') return object.nodeId === previous?.nodeId ? [] : [object.serviceId];
    if (kind === 'NODE')
      return object.status.state === previous?.status.state ? [] : servicesOf(storageOf(view, object).entries);
    if (kind !== 'NODE_STORAGE') return [];
    const states = new Map(previous?.entries.map(({ source, state }) => [source, state]));
    return servicesOf(object.entries.filter(({ source, state }) => states.get(source) !== state));
  },
  judge(view, id, { nowMs }) {
    const service = serviceOf(view, id);
    if (service === undefined) return serviceRemoved;
    const { name, mode } = service.spec;
    const mayHaveData =
      !isJob(mode) && view.list('NODE').some((node) => slotVolumesOn(node.id, service, view).length > 0);
    const left = mayHaveData ? leftDataOf(service, view).filter(({ node }) => isMember(node)) : [];
    const reachable = left.find(({ node }) => node.status.state === 'READY');
    const first = reachable ?? left[0];
    if (first === undefined) return { state: 'ok', cause: 'no node has a volume that a task has left behind' };
    const { source, slot, target, node } = first;
    const host = nameOf(node);
    const advice = reachable
      ? 'save the earlier files if you need them'
      : `the earlier files can be saved once ${host} is back`;
    const description = {
      object: name,
      title: `service ${name} has left data on ${namesText(left.map((one) => nameOf(one.node)))}`,
      cause: `task ${name}.${slot} moved to another node, where its anonymous volume at ${target} started empty or with older files; ${advice}`,
      command: reachable
        ? tsctl('--node', host, 'volume', 'backup', '-o', `${source.slice(0, 12)}.tar.gz`, '--keep-existing', source)
        : tsctl('service', 'ps', name),
      causedBy: reachable ? [] : [`node-down/${node.id}`],
      serviceIds: [id],
      grade: Math.min(999, left.length),
    };
    // Judge again after a while, because the removal of a volume or a node no longer names the service.
    return risk(description, { expiresAtMs: nowMs + minuteMs / 4 });
  },
};

function servicesOf(entries: readonly StorageEntry[]): string[] {
  return entries.flatMap(({ slotMount }) => slotMount?.serviceId ?? []);
}
