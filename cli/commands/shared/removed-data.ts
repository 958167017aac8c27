import { isBindSource, normalizeSource, type Service } from '../../../proto/model/index.ts';
import type { Control } from '../../client/control.ts';
import { callIfSupported } from '../../legacy/managers.ts';

/** One line for each piece of data that the removal of the services deletes or keeps. Call it first. It skips `deleted` sources. */
export async function describeRemovedData(
  control: Control,
  services: readonly Service[],
  deleted: readonly string[] = [],
): Promise<string[]> {
  const names = new Map(services.map(({ id, spec }) => [id, spec.name]));
  const list = await callIfSupported(control, 'listVolumes', { serviceIds: [...names.keys()] });
  const { copies = [], anonymous = [] } = { ...list };
  const mounts = services.flatMap(({ spec }) => spec.task.container.mounts);
  const sources = new Set(mounts.map(({ source, project }) => normalizeSource(project?.dataRoot || source)));
  const ownNames = new Set(names.values());
  const kept = copies
    .filter((copy) => sources.has(copy.source) || copy.services.some((name) => ownNames.has(name)))
    .filter(({ status }) => status !== 'missing' && status !== 'reserved');
  const keeps = kept
    .filter(({ source }) => !deleted.includes(source))
    .map(({ source, hostname, status, projectKey, anonymousTarget }) => {
      const kind = isBindSource(source) ? `${projectKey === '' ? 'bind' : 'project'} path` : 'volume';
      const database = anonymousTarget ? ` (the database at ${anonymousTarget})` : '';
      return `keeping ${kind} ${source} on ${hostname}${database}${status === 'stale' ? ' (a stale copy)' : ''}`;
    });
  const deletes = anonymous.map(({ serviceId, nodeId, hostname }) => {
    const name = names.get(serviceId) ?? serviceId;
    const hasDatabase = kept.some(
      (copy) => copy.anonymousTarget && copy.nodeId === nodeId && copy.services.includes(name),
    );
    return `deleting ${hasDatabase ? 'any other' : 'the'} anonymous volumes of ${name} on ${hostname}`;
  });
  return [...keeps, ...deletes];
}
