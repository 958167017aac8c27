/** How commands find the VMs and groups that the user names. */
import { Option, type Command } from 'commander';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import { note, type Io } from '../../base/io.ts';
import type { Context } from '../../context.ts';
import { ambiguity, vmsNamed } from '../../machine/destination.ts';
import { isVm, type Resource } from '../../machine/drivers/driver.ts';
import { cloudDriverNames, openCloudDriver } from '../../machine/drivers/index.ts';
import { local } from '../../machine/drivers/local.ts';
import { GroupFiles, knownGroups } from '../../machine/vms/group-files.ts';
import { LoginStore, type LoginFilter, type SavedLogin } from '../../machine/logins.ts';
import { VmGroup } from '../../machine/vms/vm-group.ts';
import { Vm } from '../../machine/vms/vm.ts';

export interface PlaceFlags {
  readonly driver?: string;
  readonly region?: string;
  readonly timeout?: number;
}

export function driverOption(description: string): Option {
  return new Option('--driver <name>', description).choices([...cloudDriverNames, local]);
}

export function withPlaceFlags(command: Command): Command {
  return command
    .addOption(driverOption("use only this driver's VMs, including those created on another computer"))
    .option('--region <name>', "with --driver, use only this region's VMs");
}

/**
 * The groups of cloud VMs that the flags select. With `--driver`, the groups are first listed at the provider and recorded on this
 * computer.
 */
export async function selectedGroups(io: Io, { driver, region = '' }: PlaceFlags): Promise<GroupFiles[]> {
  if (region !== '' && (driver ?? local) === local) throw new AppError('invalid', '--region needs a cloud --driver');
  if (driver === undefined) return knownGroups(io);
  if (driver === local) return [];
  const listed = await (await openCloudDriver(io, driver, region)).list();
  const resources = listed.filter(({ keptBecause }) => keptBecause === undefined);
  for (const name of new Set(resources.map(({ group }) => group))) {
    const own = resources.filter(({ group }) => group === name);
    try {
      const files = new GroupFiles(io, name);
      files.create(driver, own.find((one) => one.region !== '')?.region ?? '');
      files.record(own.filter(isVm));
    } catch (error) {
      note(io, `warning: ignoring group ${name} at ${driver}: ${toAppError(error).message}`);
    }
  }
  return knownGroups(io).filter(
    ({ contents }) => contents.driver === driver && (region === '' || contents.region === region),
  );
}

/**
 * Finds the named VMs, grouped by VM group, and fails unless every name resolves. A name that fits several VMs is an error, because the
 * wrong VM could be deleted.
 */
export async function findVms(
  io: Io,
  references: readonly string[],
  flags: PlaceFlags,
): Promise<{ group: VmGroup; names: string[] }[]> {
  const selected = (await selectedGroups(io, flags)).map(({ name }) => name);
  const found = new Map<string | undefined, Set<string>>();
  for (const reference of references) {
    const vms = vmsNamed(io, reference).filter(({ files }) =>
      files === undefined ? (flags.driver ?? local) === local : selected.includes(files.name),
    );
    const [vm, other] = vms;
    if (vm === undefined) throw unknownVm(io, reference, flags);
    if (other !== undefined) {
      const { code, message } = ambiguity(reference, vms);
      throw new AppError(code, vm.files === undefined ? `${message}, or --driver local` : message);
    }
    found.set(vm.files?.name, (found.get(vm.files?.name) ?? new Set<string>()).add(vm.name));
  }
  return Promise.all(
    [...found].map(async ([name, names]) => ({
      group: await VmGroup.open(io, name === undefined ? undefined : new GroupFiles(io, name), flags.timeout),
      names: [...names],
    })),
  );
}

function unknownVm(io: Io, reference: string, { driver }: PlaceFlags): AppError {
  if (driver !== undefined) return new AppError('notFound', `driver ${driver} has no VM named ${reference}`);
  // Without cloud groups, validate the name as a local VM's: the `Vm` constructor throws for a malformed name.
  const { name } = knownGroups(io).length === 0 ? new Vm(io, reference) : { name: reference };
  return new AppError('notFound', `no local VM or known cloud VM is named ${name}; see \`tsctl machine ls\``);
}

/** Opens the VM group of that name. Without a name, opens the current context's group, or else the only group. */
export async function findGroup(context: Context, name: string | undefined, flags: PlaceFlags): Promise<VmGroup> {
  const groups = await selectedGroups(context.io, flags);
  const files =
    name === undefined
      ? (currentGroup(context, groups) ?? (groups.length === 1 ? groups[0] : undefined))
      : groups.find((one) => one.name === name);
  if (files !== undefined) return VmGroup.open(context.io, files, flags.timeout);
  if (name === undefined && groups.length > 0)
    throw new AppError('invalid', `choose a group with --group: ${groups.map((one) => one.name).join(', ')}`);
  const hint = flags.driver === undefined ? '; to look for groups at a provider, add --driver' : '';
  throw new AppError('notFound', `no group of cloud VMs is ${name === undefined ? 'known' : `named ${name}`}${hint}`);
}

export function currentGroup({ io, target }: Context, groups: readonly GroupFiles[]): GroupFiles | undefined {
  const hosts = new LoginStore(io).inContext(target.name).map(({ endpoint }) => endpoint.host);
  return groups.find((files) =>
    Object.keys(files.contents.vms).some((name) => hosts.includes(files.loginOf(name).endpoint.host)),
  );
}

/** The saved node logins that point to a VM. Some may belong to an earlier VM with that name, or to a context that was removed. */
export function savedLoginsOf(io: Io, group: VmGroup, name: string, filter?: LoginFilter): SavedLogin[] {
  const own = group.loginOf(name);
  const logins = new LoginStore(io).all(filter).filter(({ endpoint }) => endpoint.host === own.endpoint.host);
  // For a local VM, keep only the logins that use the local VMs' ssh_config, because a real host can have the same name as the VM.
  const [, sshConfig = ''] = own.sshOptions;
  const isLocalVm = ({ sshOptions }: SavedLogin): boolean => sshOptions.includes(sshConfig);
  return group.files === undefined ? logins.filter(isLocalVm) : logins;
}

/**
 * Throws if the provider lists nothing for a group that should have VMs, which suggests credentials for another account. Continuing would
 * create the VMs a second time, or delete the group's SSH key.
 */
export function refuseOtherAccount({ name, files }: VmGroup, resources: readonly Resource[]): void {
  if (resources.length > 0 || files?.exists !== true) return;
  if (Object.values(files.contents.vms).every(({ isDeleted }) => isDeleted)) return;
  const problem = `the provider has nothing of group ${name} for these credentials`;
  const forget = `tsctl machine destroy --force --group ${name}`;
  throw new AppError('notFound', `${problem}. Check them, or run \`${forget}\` if its VMs are gone.`);
}
