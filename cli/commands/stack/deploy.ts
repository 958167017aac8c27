import { Command } from 'commander';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isEqual, type Service } from '../../../proto/model/index.ts';
import { AppError, toAppError } from '../../../proto/rpc/index.ts';
import type { Control } from '../../client/control.ts';
import { planStack, type StackPlan, type StackSpecs } from '../../compose/diff.ts';
import { startOrder } from '../../compose/load.ts';
import { imageLabel, type ImageBuild, type Project, type ProjectService } from '../../compose/project.ts';
import { parseDuration } from '../../compose/values/quantity.ts';
import type { Context } from '../../context.ts';
import { defaultWait, waitForServices } from '../../converge/wait.ts';
import { note, print } from '../../io.ts';
import { buildImage } from '../image/build-image.ts';
import { withTag } from '../image/names.ts';
import { pushImage } from '../image/ship.ts';
import { pinTask, withPinFlag, type PinFlags } from '../service/pin-image.ts';
import { addRegistryAuth, withAuthFlag, withWaitFlags, type AuthFlags, type WaitFlags } from '../service/create.ts';
import { take } from '../flags.ts';
import { adaptToCluster } from './adapt.ts';
import { changesOf, loadStack, planLines, specsOf } from './changes.ts';
import { readCompose, withComposeFlags, type ComposeFlags } from './read.ts';
import { removeObjects, waitUntilGone } from './remove.ts';

interface DeployFlags extends ComposeFlags, WaitFlags, AuthFlags, PinFlags {
  readonly prune?: boolean;
  readonly dryRun?: boolean;
  readonly build: boolean;
}

export function deployCommand(context: Context): Command {
  const command = new Command('deploy')
    .alias('up')
    .description('Make the cluster run what a Compose file says')
    .argument('[stack]', "name of the stack; the file's own name when absent")
    .option('--prune', 'remove services and networks that are not in the file')
    .option('--no-build', 'take images that the file says how to build from their registry as they are')
    .option('--dry-run', 'only print what would change');
  return withPinFlag(withAuthFlag(withWaitFlags(withComposeFlags(command)))).action(
    async (stack: string | undefined, flags: DeployFlags) => {
      const { project } = await readCompose(context.io, flags, stack);
      // Before the builds: a host that is no manager is told so at once.
      const control = await context.control();
      const builds = flags.build ? buildsOf(project) : [];
      const local = flags.dryRun ? new Map<string, string>() : await buildImages(context, control, builds);
      const specs = specsOf(project);
      await pinImages(context, specs, local, flags);
      await adaptToCluster(context.io, control, project, specs);
      const plan = planStack(specs, await loadStack(control, project.name));
      print(context.io, `stack ${project.name}`);
      if (flags.dryRun) {
        // Nobody knows yet what they will hold: the plan below compares with the images of before.
        for (const { tags } of builds) print(context.io, `  * image ${tags[0]}: build; its services follow it`);
      }
      for (const line of planLines(plan, flags.prune ?? false)) print(context.io, line);
      if (flags.dryRun) return;
      // After the plan: credentials are never given back, so they would always differ.
      for (const spec of specs.services) addRegistryAuth(context, spec, flags);
      await deploy(context, project, specs, flags);
      if (!flags.detach) await cleanUp(context, control, project.name, specs, flags.prune ?? false);
    },
  );
}

/** What is to be built, once for all services that say the same. The first tag is the name by which they run it. */
function buildsOf({ services }: Project): ImageBuild[] {
  const builds = services.flatMap(({ spec, build }) => {
    const image = spec.task?.container?.image;
    return build === undefined || image === undefined ? [] : [{ ...build, tags: [image, ...build.tags] }];
  });
  return builds.filter((build, index) => index === builds.findIndex((other) => isEqual(other, build)));
}

/**
 * Builds here, and pushes to where all nodes pull from. A cluster of one host needs no registry: gives the ids of images that could not be
 * pushed there, by their names.
 */
async function buildImages(
  context: Context,
  control: Control,
  builds: readonly ImageBuild[],
): Promise<ReadonlyMap<string, string>> {
  const local = new Map<string, string>();
  for (const build of builds) {
    const [name = ''] = build.tags;
    print(context.io, `building ${name}`);
    const id = await buildImage(context, build);
    try {
      for (const tag of build.tags) await pushImage(context, withTag(tag));
    } catch (error) {
      if ((await control.list('NODE')).length > 1) throw error;
      note(context.io, `not pushed, and only this host can run it: ${toAppError(error).message}`);
      local.set(name, id);
    }
  }
  return local;
}

async function pinImages(
  context: Context,
  { services }: StackSpecs,
  local: ReadonlyMap<string, string>,
  flags: PinFlags,
): Promise<void> {
  const pin = async ({ task }: ServiceSpec): Promise<void> => {
    const { container } = task;
    const id = local.get(container.image);
    if (id === undefined) await pinTask(context, task, flags);
    else container.labels[imageLabel] = id;
  };
  await Promise.all(services.map(pin));
}

/** One transaction, or one per group where `depends_on` wants some services to come first. */
async function deploy(context: Context, project: Project, specs: StackSpecs, flags: DeployFlags): Promise<void> {
  const control = await context.control();
  const groups = startOrder(project.services) ?? [];
  if (flags.detach && groups.length > 1) {
    note(context.io, 'warning: with --detach nobody waits for depends_on: all services start at once');
  }
  const options = {
    ...defaultWait,
    timeoutMs: take('--timeout', parseDuration(flags.timeout ?? '10m')),
    quiet: flags.quiet ?? false,
  };
  const sent = new Set<string>();
  let settleMs = 0;
  for (const group of flags.detach ? [project.services] : groups) {
    const names = group.map(({ spec }) => spec.name ?? '');
    const isChanged = await hasChanges(control, project, specs, names);
    if (isChanged) await waitForDependencies(context, control, group, options);
    // What ran before has shown already that it can.
    if (isChanged) settleMs = options.settleMs;
    for (const name of names) sent.add(name);
    await sendGroup(control, project.name, specs, sent);
  }
  if (flags.detach) return;
  await waitForServices(context.io, control, await servicesNamed(control, [...sent]), { ...options, settleMs });
}

async function hasChanges(
  control: Control,
  { name }: Project,
  specs: StackSpecs,
  services: readonly string[],
): Promise<boolean> {
  const plan = planStack(specs, await loadStack(control, name));
  return plan.services.some((step) => services.includes(step.name) && step.action !== 'unchanged');
}

/** Plans anew on each try, so that a lost answer or another writer changes nothing in the result. */
async function sendGroup(
  control: Control,
  stack: string,
  specs: StackSpecs,
  services: ReadonlySet<string>,
): Promise<void> {
  const wanted = { ...specs, services: specs.services.filter(({ name }) => services.has(name)) };
  await control.change(async () => changesOf(planStack(wanted, await loadStack(control, stack))));
}

async function waitForDependencies(
  context: Context,
  control: Control,
  group: readonly ProjectService[],
  options: typeof defaultWait,
): Promise<void> {
  const wishes = group.flatMap(({ dependsOn }) => dependsOn);
  for (const condition of ['started', 'healthy', 'completed'] as const) {
    const names = wishes.filter((wish) => wish.condition === condition).map(({ service }) => service);
    if (names.length === 0) continue;
    const services = await servicesNamed(control, [...new Set(names)]);
    await waitForServices(context.io, control, services, { ...options, settleMs: 0, until: condition });
  }
}

async function servicesNamed(control: Control, names: readonly string[]): Promise<Service[]> {
  const services = await control.list('SERVICE', { names: [...names] });
  const missing = names.find((name) => !services.some(({ spec }) => spec.name === name));
  if (missing !== undefined)
    throw new AppError('conflict', `${missing} was removed by somebody else during the deployment`);
  return services;
}

/** What the file does not name any more: old versions of secrets and configs always, the rest with `--prune`. */
async function cleanUp(
  context: Context,
  control: Control,
  stack: string,
  specs: StackSpecs,
  prunes: boolean,
): Promise<void> {
  const planned = async (): Promise<StackPlan> => planStack(specs, await loadStack(control, stack));
  if (prunes) {
    const services = extrasOf((await planned()).services);
    await removeObjects(control, 'SERVICE', services);
    await waitUntilGone(context, services);
    await removeObjects(control, 'NETWORK', extrasOf((await planned()).networks));
  }
  const { secrets, configs } = await planned();
  const used = await dataInUse(control);
  const unused = (ids: readonly string[]): string[] => ids.filter((id) => !used.has(id));
  await removeObjects(control, 'SECRET', unused(extrasOf(secrets)));
  await removeObjects(control, 'CONFIG', unused(extrasOf(configs)));
}

function extrasOf(steps: StackPlan[keyof StackPlan]): string[] {
  return steps.flatMap((step) => (step.action === 'extra' ? [step.stored.id] : []));
}

/** Ids of the secrets and configs that a service has now or would have after a rollback. */
async function dataInUse(control: Control): Promise<ReadonlySet<string>> {
  const services = await control.list('SERVICE');
  const specs = services.flatMap(({ spec, previousSpec }) =>
    previousSpec === undefined ? [spec] : [spec, previousSpec],
  );
  return new Set(
    specs.flatMap(({ task: { container } }) =>
      [...container.secrets, ...container.configs].map(({ source }) => source),
    ),
  );
}
