import { Command, Option } from 'commander';
import type { KnownKind } from '../../../proto/model/index.ts';
import { fieldOfKind } from '../../../proto/model/index.ts';
import { oneOffLabel } from '../../../proto/model/service-options.ts';
import { stackLabel } from '../../../proto/model/stack.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Control } from '../../client/control.ts';
import { watchLive } from '../../client/live.ts';
import type { Context } from '../../context.ts';
import { note, print } from '../../base/io.ts';
import { loadStack } from './changes.ts';
import { resolveStack, stackArgument, withStackFlags, type StackFlags } from './select.ts';
import { deleteVolumes, mayDelete, stackVolumeFinder } from './volumes.ts';
import { removeStackNetworks } from '../network/stack-networks.ts';
import { forEachArgument } from '../shared/for-each.ts';
import { anonymousVolumeDeleter, describeRemovedData } from '../shared/removed-data.ts';

/** Removes objects in one transaction; those that are gone already are no error. */
export async function removeObjects(control: Control, kind: KnownKind, ids: readonly string[]): Promise<void> {
  if (ids.length === 0) return;
  await control.change(async () => {
    const present = await control.list(kind, { ids: [...ids] });
    return present
      .filter((object) => !('removing' in object && object.removing))
      .map(({ id }) => ({ action: 'DELETE', object: { [fieldOfKind[kind]]: { id } } }));
  });
}

/** Far longer than the usual grace period of a container. */
const waitLimitMs = 600_000;

/** Resolves when the last task of these services is over and the services themselves are gone. */
export async function waitUntilGone(context: Context, serviceIds: readonly string[]): Promise<void> {
  if (serviceIds.length === 0) return;
  const control = await context.control();
  const stop = new AbortController();
  const late = AbortSignal.timeout(waitLimitMs);
  const signal = AbortSignal.any([stop.signal, late, context.io.signal]);
  for await (const live of watchLive(control, { kinds: ['SERVICE'] }, signal)) {
    if (serviceIds.some((id) => live.SERVICE.has(id))) continue;
    stop.abort();
    return;
  }
  if (late.aborted) throw new AppError('timeout', 'timed out waiting for tasks to stop; see `tsctl task ls`');
  throw new AppError('cancelled', 'interrupted; the cluster continues to stop the tasks');
}

interface RemoveFlags extends StackFlags {
  readonly detach?: boolean;
  readonly volumes?: boolean;
  readonly force?: boolean;
}

export function removeCommand(context: Context): Command {
  const command = new Command('rm')
    .aliases(['down', 'remove'])
    .description('Remove stacks with their services, networks, secrets and configs; named volumes are kept by default')
    .argument('[stack...]', stackArgument[1])
    .option('-d, --detach', 'remove only the services and return at once; run again to remove the rest')
    .addOption(
      new Option('-v, --volumes', "also delete the stack's volumes and their data, on all nodes").conflicts('detach'),
    )
    .option('--force', 'do not ask before deleting volumes');
  return withStackFlags(command).action(async (given: string[], flags: RemoveFlags) => {
    const stacks = await Promise.all(
      (given.length > 0 ? given : [undefined]).map((one) => resolveStack(context, flags, one)),
    );
    await context.control();
    await forEachArgument(context.io, stacks, (stack) => removeStack(context, stack, flags));
  });
}

async function removeStack(context: Context, stack: string, flags: RemoveFlags): Promise<void> {
  const control = await context.control();
  // These include services from an earlier, interrupted removal, and the jobs of `stack run`.
  const lists = await Promise.all(
    [stackLabel, oneOffLabel].map((label) => control.list('SERVICE', { labels: [`${label}=${stack}`] })),
  );
  const own = lists.flat();
  const serviceIds = idsOf(own);
  // After the services, because a deploy that runs at the same time creates these before them.
  const { services: current, networks, secrets, configs } = await loadStack(control, stack);
  const services = current.filter(({ id }) => serviceIds.includes(id));
  const findVolumes = flags.volumes ? await stackVolumeFinder(context, flags, stack, own) : undefined;
  const volumes = (await findVolumes?.()) ?? [];
  if ([serviceIds, networks, secrets, configs, volumes].every(({ length }) => length === 0))
    // No similar stack is suggested for removal.
    throw new AppError('notFound', `no such stack: ${stack}; see \`tsctl stack ls\``);
  const deleted = flags.volumes ? volumes.map(({ source }) => source) : undefined;
  for (const line of await describeRemovedData(control, services, deleted)) note(context.io, line);
  const force = flags.force === true;
  if (!(await mayDelete(context, volumes, force))) throw new AppError('cancelled', 'nothing was removed');
  const deleteAnonymous = flags.volumes ? await anonymousVolumeDeleter(context, serviceIds) : undefined;
  await removeObjects(control, 'SERVICE', serviceIds);
  await deleteAnonymous?.();
  for (const { spec } of services) print(context.io, `removed service ${spec.name}`);
  if (flags.detach) return;
  await waitUntilGone(context, serviceIds);
  await removeStackNetworks(context, networks);
  await removeObjects(control, 'SECRET', idsOf(secrets));
  await removeObjects(control, 'CONFIG', idsOf(configs));
  await deleteVolumes(context, volumes);
  // A task that was still starting has created its volumes since the first search.
  const late = (await findVolumes?.()) ?? [];
  if (!(await mayDelete(context, late, force))) throw new AppError('cancelled', 'these volumes were kept');
  await deleteVolumes(context, late);
}

function idsOf(objects: readonly { readonly id: string }[]): string[] {
  return objects.map(({ id }) => id);
}
