import { Command } from 'commander';
import type { Service } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import type { Control } from '../../client/control.ts';
import { buildOrder } from '../../compose/build-order.ts';
import { startOrder } from '../../compose/convert/project.ts';
import { planStack, type StackPlan, type StackSpecs } from '../../compose/diff.ts';
import type { Project, ProjectService } from '../../compose/project.ts';
import { parseDuration } from '../../compose/values/quantity.ts';
import type { Context } from '../../context.ts';
import { defaultWait, waitForServices } from '../../converge/wait.ts';
import { note, print } from '../../io.ts';
import { take } from '../flags.ts';
import { addRegistryAuth, withAuthFlag, withWaitFlags, type AuthFlags, type WaitFlags } from '../service/create.ts';
import { adaptToCluster } from './adapt.ts';
import { changesOf, loadStack, planLines, specsOf } from './changes.ts';
import { cleanUp, keepInactive } from './clean-up.ts';
import { prepareContent } from './content.ts';
import type { ImageFlags } from './images.ts';
import { readCompose, withComposeFlags, type ComposeFlags } from './read.ts';
import { withResolveFlags } from './resolve-image.ts';
import { planVolumes, warnOfMissingData } from './volume-plan.ts';

interface DeployFlags extends ComposeFlags, WaitFlags, AuthFlags, ImageFlags {
  readonly prune?: boolean;
}

export function deployCommand(context: Context): Command {
  const command = new Command('deploy')
    .alias('up')
    .description('Deploy a new stack or update an existing one')
    .argument('[stack]', 'stack name (default: the Compose project name)')
    .option('--prune', 'remove services and networks that are not in the file')
    .option('--no-build', 'do not build images; use the deployed or existing ones')
    .option('--dry-run', 'print the plan without changing anything');
  return withResolveFlags(withAuthFlag(withWaitFlags(withComposeFlags(command)))).action(
    (stack: string | undefined, flags: DeployFlags) => planAndDeploy(context, stack, flags),
  );
}

async function planAndDeploy(context: Context, stack: string | undefined, flags: DeployFlags): Promise<void> {
  const loaded = await readCompose(context.io, flags, stack);
  const { project, inactiveServices } = loaded;
  const control = await context.control();
  const specs = specsOf(project);
  await prepareContent(context, loaded, specs.services, { ...flags, timeoutMs: timeoutOf(flags) });
  await adaptToCluster(context.io, control, project, specs);
  const planned = async (): Promise<StackPlan> =>
    keepInactive(planStack(specs, await loadStack(control, project.name)), inactiveServices);
  const plan = await planned();
  print(context.io, `stack ${project.name}`);
  if (flags.dryRun && flags.build) {
    for (const { image } of buildOrder(project))
      print(context.io, `  * image ${image}: build; its services are updated if it changes`);
  }
  for (const line of planLines(plan, flags.prune ?? false)) print(context.io, line);
  await planVolumes(context, project.name, specs.services, flags.dryRun ?? false);
  if (flags.dryRun) return;
  // After the plan: the API never returns credentials, so they would always show as a change.
  for (const spec of specs.services) addRegistryAuth(context, spec, flags);
  await deploy(context, project, specs, flags);
  await warnOfMissingData(context, specs.services);
  await cleanUp(context, planned, flags);
}

function timeoutOf({ timeout = '10m' }: DeployFlags): number {
  return take('--timeout', parseDuration(timeout));
}

/** One transaction, or one per group where `depends_on` wants some services to come first. */
async function deploy(context: Context, project: Project, specs: StackSpecs, flags: DeployFlags): Promise<void> {
  const control = await context.control();
  const groups = startOrder(project.services) ?? [];
  if (flags.detach && groups.length > 1) {
    note(context.io, 'warning: --detach ignores depends_on: all services start at once');
  }
  const options = {
    ...defaultWait,
    timeoutMs: timeoutOf(flags),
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
    throw new AppError('conflict', `${missing} was removed by another client during the deployment`);
  return services;
}
