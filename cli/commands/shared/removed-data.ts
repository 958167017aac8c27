import { command } from '../../../proto/base/text/command-line.ts';
import { deletedVolumeDays, deletedVolumesPath } from '../../../proto/model/data/deleted-volume.ts';
import { isOlderThan } from '../../../proto/model/cluster/format-version.ts';
import { isBindSource, normalizeSource, type Service } from '../../../proto/model/index.ts';
import { toAppError } from '../../../proto/rpc/error.ts';
import { note } from '../../base/io.ts';
import type { Control } from '../../client/control.ts';
import type { Context } from '../../context.ts';
import { ifRouteExists } from '../../legacy/agents.ts';
import { callIfSupported } from '../../legacy/managers.ts';

/**
 * Returns one line for each piece of data that removing the services deletes or keeps. Call it before the removal. A removal that also
 * deletes volumes passes their sources in `deleted`, and reports them itself.
 */
export async function describeRemovedData(
  control: Control,
  services: readonly Service[],
  deleted?: readonly string[],
): Promise<string[]> {
  const names = new Map(services.map(({ id, spec }) => [id, spec.name]));
  const list = await callIfSupported(control, 'listVolumes', { serviceIds: [...names.keys()] });
  const { copies = [], anonymous = [] } = { ...list };
  const mounts = services.flatMap(({ spec }) => spec.task.container.mounts);
  const sources = new Set(mounts.map(({ source, project }) => normalizeSource(project?.dataRoot || source)));
  const ownNames = new Set(names.values());
  const kept = copies
    .filter((copy) => sources.has(copy.source) || copy.services.some((name) => ownNames.has(name)))
    .filter(({ status }) => status !== 'missing' && status !== 'reserved')
    // Leave out anonymous volumes unless they hold a database. The managers also list anonymous volumes that are replicated or were moved,
    // but only those with a database are kept when their service is removed.
    .filter(({ source, anonymousTarget, isDatabase }) => !anonymousTarget || isDatabase || sources.has(source));
  const keeps = kept
    .filter(({ source }) => deleted?.includes(source) !== true)
    .map(({ source, hostname, status, projectKey, anonymousTarget, isDatabase }) => {
      const kind = isBindSource(source) ? `${projectKey === '' ? 'bind' : 'project'} path` : 'volume';
      const database = anonymousTarget && isDatabase ? ` (the database at ${anonymousTarget})` : '';
      return `keeping ${kind} ${source} on ${hostname}${database}${status === 'stale' ? ' (a stale copy)' : ''}`;
    });
  const nodes = anonymous.length === 0 ? [] : await control.list('NODE');
  const deletes = anonymous.map(({ serviceId, nodeId, hostname }) => {
    const name = names.get(serviceId) ?? serviceId;
    const hasDatabase = kept.some(
      (copy) => copy.anonymousTarget && copy.isDatabase && copy.nodeId === nodeId && copy.services.includes(name),
    );
    const line = `deleting ${hasDatabase ? 'any other' : 'the'} anonymous volumes of ${name} on ${hostname}`;
    if (deleted !== undefined || nodes.some((node) => node.id === nodeId && isOlderThan(node, 4))) return line;
    return `${line}; for ${deletedVolumeDays} days, ${command('volume', 'undelete', name)} brings back those with data`;
  });
  return [...keeps, ...deletes];
}

/**
 * Returns a function that tells the nodes not to keep the services' anonymous volumes. The nodes must be looked up before the
 * services are removed, and told only afterwards, because the removal may fail.
 */
export async function anonymousVolumeDeleter(
  context: Context,
  serviceIds: readonly string[],
): Promise<() => Promise<void>> {
  const list = await callIfSupported(await context.control(), 'listVolumes', { serviceIds: [...serviceIds] });
  return async () => {
    for (const { serviceId, nodeId, hostname } of list?.anonymous ?? []) {
      try {
        const engine = await context.engine(nodeId);
        await ifRouteExists(engine.json('DELETE', deletedVolumesPath, { query: { service: serviceId } }));
      } catch (error) {
        const kept = `${hostname} may keep anonymous volumes for ${deletedVolumeDays} days`;
        note(context.io, `warning: ${kept} (see \`tsctl volume ls --deleted\`): ${toAppError(error).message}`);
      }
    }
  };
}
