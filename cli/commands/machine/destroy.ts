import { Command } from 'commander';
import { AppError } from '../../../proto/rpc/error.ts';
import { note, print, type Io } from '../../base/io.ts';
import { ContextStore } from '../../client/context-store.ts';
import type { Context } from '../../context.ts';
import { withBill } from '../../machine/vms/bill.ts';
import { isVm } from '../../machine/drivers/driver.ts';
import { LoginStore } from '../../machine/logins.ts';
import { refuseDuplicates, type VmGroup } from '../../machine/vms/vm-group.ts';
import { refuseDataLoss } from './deletion-guards.ts';
import { findGroup, findVms, refuseOtherAccount, savedLoginsOf, withPlaceFlags, type PlaceFlags } from './groups.ts';
import { durationOption } from './options.ts';
import { planRetirement, type RetirementFlags } from './retirement.ts';

interface DestroyFlags extends PlaceFlags, RetirementFlags {
  readonly group?: string;
  readonly timeout: number;
}

export function destroyCommand(context: Context): Command {
  return withPlaceFlags(new Command('destroy'))
    .summary('Delete VMs and their disks')
    .description(
      'Delete VMs and their disks. A cloud VM leaves its cluster first, and is refused if it has data or the quorum needs it. ' +
        "The group's network and firewall go with its last VM",
    )
    .argument('[name...]')
    .option('--group <name>', 'delete a whole group of cloud VMs')
    .option('--delete-data', 'confirm that all data on the VMs, including volumes, is deleted')
    .option('-f, --force', 'delete a cloud VM that cannot be reached, or forget one that no longer exists')
    .addOption(durationOption('--timeout', 'time to wait for tasks to stop, and for the provider', '10m'))
    .action(async (references: string[], flags: DestroyFlags) => {
      if (references.length > 0 === (flags.group !== undefined))
        throw new AppError('invalid', 'give either the names of VMs or --group');
      if (flags.group !== undefined)
        return destroy(context, await findGroup(context, flags.group, flags), undefined, flags);
      const [found, other] = await findVms(context.io, references, flags);
      if (other !== undefined) throw new AppError('invalid', 'these VMs are in several groups; delete one at a time');
      if (found !== undefined) await destroy(context, found.group, found.names, flags);
    });
}

/** Destroys the VMs named in `given`, or the whole group if `given` is undefined. */
async function destroy(
  context: Context,
  group: VmGroup,
  given: readonly string[] | undefined,
  flags: DestroyFlags,
): Promise<void> {
  const { io } = context;
  const { files } = group;
  if (files === undefined && flags.force) throw new AppError('invalid', '--force is only for cloud VMs');
  using _lock = files?.lock();
  const resources = await group.resources();
  const vms = resources.filter(isVm);
  const known = Object.keys(files?.contents.vms ?? {});
  refuseDuplicates(vms.filter(({ name }) => given?.includes(name)));
  if (!flags.force) refuseOtherAccount(group, resources);
  // If the provider lists nothing, use the locally recorded VMs, because the credentials may be those of another account.
  const all = resources.length > 0 ? vms.map(({ name }) => name) : known;
  const isLast = all.every((name) => (given ?? known).includes(name));
  // When the whole group is destroyed, include the recorded VMs that were already deleted at the provider, so that their records are
  // removed too.
  const names = [...new Set([...(given ?? []), ...(isLast || given === undefined ? known : [])])];
  const existing = names.filter((name) => vms.some((vm) => vm.name === name));
  if (files === undefined) refuseDataLoss(existing, flags);
  const retirement =
    files && (await planRetirement(context, { ...flags, group, vms, names, existing, isWholeGroup: isLast }));
  await withBill(io, files, [], async () => {
    await retirement?.removeNodes();
    const kept = await group.delete(names, flags.timeout);
    for (const { kind, name, keptBecause } of kept) note(io, `The ${kind} ${name} stays: ${keptBecause}`);
    if (retirement !== undefined) forgetNodes(io, group, names, retirement.endingContexts);
    files?.forget(names);
    if (isLast) files?.remove();
  });
  for (const name of names) print(io, name);
  if (files !== undefined && isLast) note(io, `Group ${group.name} is deleted.`);
}

/** Removes the logins of deleted VMs, and the contexts of deleted clusters. */
function forgetNodes(io: Io, group: VmGroup, names: readonly string[], endedContexts: readonly string[]): void {
  const contexts = new ContextStore(io.env);
  for (const name of endedContexts) {
    if (!contexts.has(name)) continue;
    contexts.remove(name);
    note(io, `Context "${name}" is removed.`);
  }
  for (const { nodeId } of names.flatMap((name) => savedLoginsOf(io, group, name, { withAbsent: true })))
    new LoginStore(io).remove(nodeId);
}
