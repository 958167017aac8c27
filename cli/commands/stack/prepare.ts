import { keepInactive, listChanges, planLines, type PlannedChange } from '../../../proto/model/stack-changes.ts';
import { buildOrder } from '../../compose/build-order.ts';
import { planStack, type StackPlan, type StackSpecs } from '../../../proto/model/stack-plan.ts';
import type { Project } from '../../compose/project.ts';
import type { Context } from '../../context.ts';
import { note, print } from '../../base/io.ts';
import { callIfSupported, noRehearsal } from '../../legacy/managers.ts';
import type { WaitFlags } from '../service/create.ts';
import { adaptToCluster } from './adapt.ts';
import { waitOptionsOf } from './flags.ts';
import { loadStack, specsOf } from './changes.ts';
import { prepareContent, type ContentFlags } from './content.ts';
import { desiredStack } from './desired.ts';
import { checkImplicitName } from './implicit-name.ts';
import { readCompose, type ComposeFlags } from './read.ts';
import type { Report } from './report.ts';
import { namedStack } from './select.ts';
import { planVolumes } from './volume-plan.ts';

export interface PlanFlags extends ComposeFlags, WaitFlags, ContentFlags {
  readonly prune?: boolean;
}

export interface PreparedStack {
  readonly project: Project;
  readonly specs: StackSpecs;
  readonly inactiveServices: readonly string[];
  /** Compares the specs with the cluster's current state. */
  readonly planned: () => Promise<StackPlan>;
}

/** Loads a project, builds and sends its content, and prints the plan. A dry run changes nothing. */
export async function prepareStack(context: Context, flags: PlanFlags, report: Report): Promise<PreparedStack> {
  const { dryRun = false, prune = false } = flags;
  const named = namedStack(flags, report.stack ?? undefined);
  const loaded = await readCompose(context.io, flags, named);
  const { project, inactiveServices } = loaded;
  report.stack = project.name;
  const control = await context.control();
  if (!named) await checkImplicitName(control, loaded);
  const specs = specsOf(project);
  const fileLines = await prepareContent(context, loaded, specs.services, {
    ...flags,
    timeoutMs: waitOptionsOf(flags).timeoutMs,
  });
  await adaptToCluster(context.io, control, project, specs);
  const planned = async (): Promise<StackPlan> =>
    keepInactive(planStack(specs, await loadStack(control, project.name)), inactiveServices);
  const plan = await planned();
  const builds = (dryRun && flags.build ? buildOrder(project) : []).map(({ image }): PlannedChange => ({
    kind: 'image',
    name: image,
    action: 'build',
    differences: [],
  }));
  report.changes = [...builds, ...listChanges(plan, prune)];
  print(context.io, `stack ${project.name}`);
  for (const { name } of builds) print(context.io, `  * image ${name}: build; its services are updated if it changes`);
  for (const line of [...planLines(plan, prune), ...fileLines]) print(context.io, line);
  warnOfRotatedData(context, plan);
  const desired = desiredStack(project, specs, { prune, inactiveServices });
  const rehearsal = await callIfSupported(control, 'planDeployment', { stack: project.name, desired });
  for (const warning of rehearsal?.warnings ?? (dryRun ? [noRehearsal] : [])) note(context.io, `warning: ${warning}`);
  await planVolumes(context, project.name, specs.services, dryRun);
  return { project, specs, inactiveServices, planned };
}

function warnOfRotatedData({ io }: Context, { secrets, configs }: StackPlan): void {
  for (const step of [...secrets, ...configs]) {
    if (step.action === 'create' || step.action === 'extra' || step.stored.rotation === undefined) continue;
    note(io, `warning: ${step.name} was rotated, and keeps that content until its source in the project changes`);
  }
}
