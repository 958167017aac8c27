import { Command, Option } from 'commander';
import { tsctl } from '../../../proto/base/text/command-line.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isEqual, isGlobal, optionsOf, serviceModes, type Service } from '../../../proto/model/index.ts';
import { relocateLabels } from '../../../proto/model/labels/check.ts';
import { isUpgradedDatabase } from '../../../proto/model/services/rollback-hazard.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Control } from '../../client/control.ts';
import { objectOfKind } from '../../client/object-of-kind.ts';
import { withDefaults } from '../../client/defaults.ts';
import { endingOf, withEnding } from '../../converge/rollout-error.ts';
import { parseDuration } from '../../values/quantity.ts';
import type { Context } from '../../context.ts';
import { callIfSupported } from '../../legacy/managers.ts';
import { defaultWait, waitForServices, type WaitOptions } from '../../converge/wait.ts';
import { ServiceLines } from '../../output/service-lines.ts';
import { print } from '../../base/io.ts';
import { addFlags, applyFlags, take } from '../shared/flags.ts';
import { registryAuthOf } from '../image/credentials.ts';
import { warnOfDeletedVolumes } from '../volume/deleted.ts';
import { applyDomainDefaults } from './domain-defaults.ts';
import { emptyPolicy, flagsOn, windowsFlags } from './flags.ts';
import { pinTask, withPinFlag, type PinFlags } from './pin-image.ts';
import { withUnsupported } from '../shared/unsupported.ts';
import { reportUrls } from '../shared/urls.ts';
import { withPreparedVolumes } from '../volume/preparation.ts';

export interface WaitFlags {
  readonly detach?: boolean;
  readonly timeout?: string;
  readonly quiet?: boolean;
}

export interface AuthFlags {
  readonly withRegistryAuth?: boolean;
}

export function withAuthFlag(command: Command): Command {
  return command.option('--with-registry-auth', 'send your registry credentials to the nodes');
}

export function addRegistryAuth({ io }: Context, spec: ServiceSpec, { withRegistryAuth = false }: AuthFlags): void {
  if (!withRegistryAuth) return;
  const { container } = spec.task;
  container.registryAuth = registryAuthOf(io, container.image);
}

export function withWaitFlags(command: Command, timeoutHelp = 'maximum time to wait for the tasks'): Command {
  return command
    .option('-d, --detach', 'return without waiting for the tasks to converge')
    .option('-q, --quiet', 'do not print progress')
    .option('--timeout <duration>', timeoutHelp, '10m');
}

interface FollowOptions extends Partial<Pick<WaitOptions, 'settleMs' | 'monitored'>> {
  /** The command to suggest after a failure, if a rollback of the services would not undo the whole change. */
  readonly undo?: string | undefined;
}

/** Waits for the services to converge, unless `--detach` is given. */
export async function follow(
  context: Context,
  services: readonly Service[],
  flags: WaitFlags,
  { undo, ...watch }: FollowOptions = {},
): Promise<void> {
  if (flags.detach) return;
  const timeoutMs = take('--timeout', parseDuration(flags.timeout ?? '10m'));
  const control = await context.control();
  const jobs = await awaitedJobs(control, services);
  try {
    using lines = new ServiceLines(context.io);
    const wait = (): Promise<void> =>
      waitForServices(context.io, control, services, {
        ...defaultWait,
        ...watch,
        jobs,
        lines,
        timeoutMs,
        quiet: flags.quiet ?? false,
      });
    await withPreparedVolumes(context, services, wait);
  } catch (error) {
    if (!(error instanceof AppError) || !['failedPrecondition', 'timeout'].includes(error.code)) throw error;
    const commands = undo === undefined ? await rollbackCommands(control, services).catch(() => []) : [undo];
    if (commands.length > 0) throw withEnding(error, { next: `to roll back, run: ${commands.join('; ')}` });
    const failed = endingOf(error)?.log?.serviceName;
    if (failed === undefined) throw error;
    throw withEnding(error, { next: `for the state of each task, run: ${tsctl('service', 'ps', failed)}` });
  }
}

/** The names of the services that others wait for with `service_completed_successfully`, in the stacks of `services`. */
async function awaitedJobs(control: Control, services: readonly Service[]): Promise<string[]> {
  const mayExit = services.filter(({ spec }) => spec.task.restart.condition !== 'RESTART_ANY');
  const stacks = new Set(mayExit.flatMap(({ spec }) => stackOf(spec) ?? []));
  const histories = await Promise.all(
    [...stacks].map((stack) => callIfSupported(control, 'listStackRevisions', { stack })),
  );
  return histories.flatMap((history) => history?.awaitedJobs ?? []);
}

/**
 * The rollback commands to suggest, one for each service whose update is unfinished. A service that has already rolled back gets none,
 * because the command would restore the failed spec or do nothing. Neither does a database whose new image may have converted its files.
 */
async function rollbackCommands(control: Control, services: readonly Service[]): Promise<string[]> {
  const current = await Promise.all(services.map(({ id }) => control.get('SERVICE', id)));
  const tasks = await control.list('TASK', { serviceIds: current.map(({ id }) => id) });
  return current
    .filter((service) => !isUpgradedDatabase(service, tasks, service.previousSpec?.task.container))
    .filter(({ previousSpec, update }) => previousSpec && ['UPDATING', 'UPDATE_PAUSED'].includes(update.state))
    .map(({ spec }) => tsctl('service', 'rollback', spec.name));
}

interface CreateFlags extends WaitFlags, AuthFlags, PinFlags {
  readonly name?: string;
  readonly mode: keyof typeof serviceModes;
}

export function createCommand(context: Context): Command {
  const command = new Command('create')
    .description('Create a service')
    .argument('<image>', 'image to run')
    .argument('[command...]', "overrides the image's default command")
    .option('--name <name>', "service name (default: the image's name)")
    .addOption(
      new Option('--mode <mode>', 'global modes run one task per node; jobs run to completion')
        .choices(Object.keys(serviceModes))
        .default('replicated'),
    )
    .passThroughOptions();
  addFlags(withPinFlag(withAuthFlag(withWaitFlags(command))), flagsOn('create'));
  withUnsupported(command, ...windowsFlags);
  return command.action(async (image: string, args: string[], flags: CreateFlags, self: Command) => {
    const spec = emptySpec(flags.name ?? nameOfImage(image), serviceModes[flags.mode]);
    spec.task.container.args = args;
    applyFlags(spec, flagsOn('create'), self);
    spec.task.container.image = image;
    // If Tallship's service labels were given as container labels, move them to the service now, because the defaults below depend on them.
    // Conflicting labels are left for the leader to refuse.
    const moved = relocateLabels(spec.labels, spec.task.container.labels);
    if (moved.conflicts.length === 0) [spec.labels, spec.task.container.labels] = [moved.service, moved.container];
    await pinTask(context, spec.task, flags, { service: spec.name });
    const unordered = (['update', 'rollback'] as const).filter(
      (name) => self.getOptionValue(`${name}Order`) === undefined,
    );
    await applyDomainDefaults(context, spec, { ...flags, unordered });
    addRegistryAuth(context, spec, flags);
    const service = await createService(await context.control(), spec);
    print(context.io, service.id);
    try {
      await follow(context, [service], flags, { monitored: [service] });
    } finally {
      await warnOfDeletedVolumes(context, [spec.name]);
    }
    if (!flags.detach) await reportUrls(context, [service.spec], { quiet: flags.quiet });
  });
}

function emptySpec(name: string, mode: ServiceSpec['mode']): ServiceSpec {
  const spec = withDefaults('ServiceSpec', { name, mode });
  return { ...spec, replicas: isGlobal(mode) ? 0 : 1, update: emptyPolicy() };
}

/** The default service name for an image: `registry/team/web:1` gives `web`. */
function nameOfImage(image: string): string {
  const last = image.split('@')[0]?.split('/').at(-1)?.split(':')[0];
  return last === undefined || last === '' ? 'service' : last;
}

async function createService(control: Control, spec: ServiceSpec): Promise<Service> {
  let stored: Service | undefined;
  const objects = await control.change(async (again) => {
    // On a retry, look for the service first, because the first attempt may have stored it before its response was lost.
    if (again) stored = await findOwn(control, spec);
    return stored === undefined ? [{ action: 'CREATE', object: { service: { spec } } }] : [];
  });
  const [created] = objects;
  const service = created === undefined ? stored : objectOfKind('SERVICE', created);
  if (service === undefined) throw new AppError('internal', `the manager did not return the new service ${spec.name}`);
  return service;
}

/** Finds the service that an earlier attempt stored. A service with the same name but another spec belongs to another client. */
async function findOwn(control: Control, spec: ServiceSpec): Promise<Service | undefined> {
  const [found] = await control.list('SERVICE', { names: [spec.name] });
  return found !== undefined && isEqual(comparable(found.spec), comparable(spec)) ? found : undefined;
}

/**
 * A spec without the fields that change when it is stored: the API replaces the names of secrets, configs and networks with IDs, never
 * returns registry credentials, and lets the autoscaler set the replica count.
 */
function comparable(spec: ServiceSpec): unknown {
  const container = { ...spec.task.container, secrets: [], configs: [], registryAuth: '' };
  const replicas = optionsOf(spec).autoscale === undefined ? spec.replicas : 0;
  return { ...spec, replicas, task: { ...spec.task, networks: [], container } };
}
