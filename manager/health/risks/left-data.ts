import { listSome } from '../../../proto/base/text/list-some.ts';
import type { StorageEntry } from '../../../proto/gen/tallship/v1/StorageEntry.ts';
import { newestFirst } from '../../../proto/model/backups/backups.ts';
import { backupTimesOf } from '../../../proto/model/data/recovery-advice.ts';
import { isJob } from '../../../proto/model/index.ts';
import { repositoryHostOf } from '../../protection/index.ts';
import { leftDataOf, slotVolumesOn } from '../../volumes/inventory/data-inventory.ts';
import { leftBehindOn } from '../../volumes/inventory/slot-holders.ts';
import { storageOf, type View } from '../../store/index.ts';
import { nameOf, need, suggest, suggestOn, tsctl, type Check } from '../check.ts';
import { serviceOf, serviceRemoved } from '../checks/services.ts';
import { isMember, minuteMs, risk, riskDelays } from './risk.ts';

/**
 * Detects a service whose task has moved to another node without its anonymous volume. Each former node is a subject of its own, so that an
 * acknowledgement does not hide data that is left on another node later.
 */
export const dataLeftBehind: Check = {
  kind: 'data-left-behind',
  ...riskDelays,
  subjects: (view) => view.list('NODE').flatMap((node) => subjectsOn(node.id, storageOf(view, node).entries)),
  affected({ kind, object, previous }, view) {
    if (kind === 'SERVICE') return subjectsOfService(view, object.id);
    if (kind === 'TASK')
      return object.nodeId === (previous?.nodeId ?? '') ? [] : subjectsOfService(view, object.serviceId);
    if (kind === 'NODE')
      return object.status.state === previous?.status.state
        ? []
        : subjectsOn(object.id, storageOf(view, object).entries);
    if (kind !== 'NODE_STORAGE') return [];
    const states = new Map(previous?.entries.map(({ source, state }) => [source, state]));
    return subjectsOn(
      object.id,
      object.entries.filter(({ source, state }) => states.get(source) !== state),
    );
  },
  judge(view, subject, { nowMs }) {
    const [id = '', nodeId] = subject.split('@');
    const service = serviceOf(view, id);
    if (service === undefined) return serviceRemoved;
    const { name, mode } = service.spec;
    const left = isJob(mode)
      ? []
      : leftDataOf(service, view).filter(({ node }) => node.id === nodeId && isMember(node));
    const [first, ...others] = left;
    if (first === undefined) return { state: 'ok', cause: 'the node has no volume that a task has left behind' };
    const { source, slot, target, node } = first;
    const isReachable = node.status.state === 'READY';
    const host = nameOf(node);
    const advice = isReachable
      ? 'save the earlier files if you need them'
      : `save the earlier files once ${host} is back`;
    const removal =
      isReachable && leftBehindOn(view, node, source)
        ? `; \`${tsctl('--node', host, 'volume', 'rm', '--leftover', source)}\` deletes the earlier files`
        : '';
    const backup = newestFirst(view.list('BACKUP_RUN')).find((run) => backupTimesOf(source, [run]).length > 0);
    const restore =
      backup === undefined || repositoryHostOf(view)?.node?.status.state === 'DOWN'
        ? ''
        : `, or replace the present files from a backup with \`${tsctl('backup', 'restore', '--backup', backup.id.slice(0, 12), source)}\``;
    const more =
      others.length === 0
        ? ''
        : `, as did ${listSome(
            others.map((one) => `${one.target} of ${name}.${one.slot}`),
            3,
          )}; \`${tsctl('volume', 'ls', '--leftover', '--filter', `node=${host}`)}\` lists them all`;
    const description = {
      object: `${name}@${host}`,
      title: `service ${name} has restarted without its data, which is still on ${host}`,
      cause: `task ${name}.${slot} moved to another node, where its anonymous volume at ${target} started empty or with older files${more}; ${advice}${restore}${removal}`,
      remedy: isReachable
        ? suggestOn(host, 'volume backup', '-o', `${source.slice(0, 12)}.tar.gz`, '--keep-existing', source)
        : suggest('service ps', name),
      needs: [need('node', node.id)],
      serviceIds: [id],
      grade: Math.min(999, left.length),
    };
    // Judge again after a while, because the removal of a volume or a node no longer names the service.
    return risk(description, { expiresAtMs: nowMs + minuteMs / 4 });
  },
};

function subjectsOn(nodeId: string, entries: readonly StorageEntry[]): string[] {
  return [...new Set(entries.flatMap(({ slotMount }) => (slotMount ? `${slotMount.serviceId}@${nodeId}` : [])))];
}

function subjectsOfService(view: View, id: string): string[] {
  const service = view.get('SERVICE', id);
  return service ? view.list('NODE').flatMap((node) => subjectsOn(node.id, slotVolumesOn(node.id, service, view))) : [];
}
