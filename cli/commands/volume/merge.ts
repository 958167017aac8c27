import { Readable } from 'node:stream';
import { json } from 'node:stream/consumers';
import { Command } from 'commander';
import type { VolumeCopy } from '../../../proto/gen/tallship/v1/VolumeCopy.ts';
import type { MergedFiles } from '../../../proto/model/data/volume-move.ts';
import { note, print } from '../../base/io.ts';
import type { Control } from '../../client/control.ts';
import type { Context } from '../../context.ts';
import { callOrRefuse } from '../../legacy/managers.ts';
import { request } from './backup.ts';
import { resolveProjectPath } from './project-path.ts';

export function mergeCommand(context: Context): Command {
  const { io } = context;
  return new Command('merge')
    .description('Combine the separate copies of a volume into one, without overwriting or deleting a file')
    .argument('<volume>', 'volume name, absolute path of a bind directory, or project path such as ./data')
    .argument('[node]', 'hostname or ID of the node whose copy is kept (default: the first that services used)')
    .option('--dry-run', 'compare each copy with the kept one, and change nothing')
    .action(async (name: string, node: string | undefined, { dryRun = false }: { dryRun?: boolean }) => {
      const control = await context.control();
      const { target, others, token } = await callOrRefuse(control, 'mergeVolume', {
        source: await resolveProjectPath(context, name),
        node: node ?? context.node ?? '',
      });
      const { source } = target;
      for (const line of await describeOtherData(control, target, others)) note(io, `warning: ${line}`);
      for (const { nodeId, hostname } of others) {
        const archive = await request(context, nodeId, 'backup', { query: { source } });
        const query = { source, dryrun: dryRun, size: archive.headers['tallship-size'] };
        const merging = request(context, target.nodeId, 'merge', { query, stream: Readable.from(archive) });
        const { added, differing, paths } = (await merging.then(json).finally(() => archive.destroy())) as MergedFiles;
        print(io, `${hostname}: ${added} ${dryRun ? 'to add' : 'added'} to ${target.hostname}, ${differing} different`);
        for (const path of paths) print(io, `  differs: ${JSON.stringify(path)}`);
        if (differing > paths.length) print(io, `  and ${differing - paths.length} more`);
      }
      if (dryRun) return;
      await callOrRefuse(control, 'mergeVolume', { source, node: target.nodeId, token });
      const stale = others.map(({ hostname }) => hostname).join(', ');
      note(
        io,
        `services now use ${source} on ${target.hostname}; the data on ${stale} was left in place, and is stale`,
      );
    });
}

/**
 * Warnings about the other data of the services that use the merged copies. After the merge, their tasks run on the target's node, but that
 * data stays where it is.
 */
async function describeOtherData(
  control: Control,
  target: VolumeCopy,
  others: readonly VolumeCopy[],
): Promise<string[]> {
  const names = others.flatMap(({ services }) => services);
  const users = names.length === 0 ? [] : await control.list('SERVICE', { names: [...new Set(names)] });
  const { copies, anonymous } = await callOrRefuse(control, 'listVolumes', { serviceIds: users.map(({ id }) => id) });
  return users.flatMap(({ id, spec: { name } }) => {
    const leaves = (nodeId: string): boolean =>
      others.some((one) => one.nodeId === nodeId && one.services.includes(name));
    const pinned = copies
      .filter(({ source, nodeId, services }) => source !== target.source && leaves(nodeId) && services.includes(name))
      .map(
        ({ source, hostname }) =>
          `${name} also uses ${source} on ${hostname}; merge or move it to ${target.hostname} too`,
      );
    const unpinned = anonymous
      .filter(({ serviceId, nodeId }) => serviceId === id && leaves(nodeId))
      .map(({ hostname }) => `the anonymous volumes of ${name} on ${hostname} are not merged, and stay there`);
    return [...pinned, ...unpinned];
  });
}
