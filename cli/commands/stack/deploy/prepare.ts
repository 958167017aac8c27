import type { Command } from 'commander';
import type { DesiredStack } from '../../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { ServiceSpec } from '../../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isGlobal, type Service } from '../../../../proto/model/index.ts';
import { autoscaleLabel } from '../../../../proto/model/services/autoscale.ts';
import { holdImported } from '../../../../proto/model/stacks/image-hold.ts';
import { keepScaleLabel, keepsScale } from '../../../../proto/model/stacks/kept-scale.ts';
import { passwordSecretOf } from '../../../../proto/model/stacks/preview-names.ts';
import { inStack } from '../../../../proto/model/stacks/stack.ts';
import { AppError } from '../../../../proto/rpc/error.ts';
import {
  extrasOf,
  keepInactive,
  listChanges,
  planLines,
  withStarts,
  type PlannedChange,
} from '../../../../proto/model/stacks/stack-changes.ts';
import { buildOrder } from '../../../compose/build-order.ts';
import {
  planStack,
  type StackPlan,
  type StackSpecs,
  type StoredStack,
} from '../../../../proto/model/stacks/stack-plan.ts';
import { narrowProject } from '../../../compose/narrow.ts';
import type { Project } from '../../../compose/project.ts';
import type { Context } from '../../../context.ts';
import { withHeldNotes } from '../../../base/held-notes.ts';
import { note, printMessage } from '../../../base/io.ts';
import { requireInterfaceNamesKnown } from '../../../legacy/change-gate.ts';
import { refuseOldUpgrade } from '../../../legacy/data-upgrades.ts';
import { callIfSupported, noRehearsal } from '../../../legacy/managers.ts';
import { previewPolicies } from '../../network/policy-preview.ts';
import { shareNetworks } from '../../network/stack-networks.ts';
import type { WaitFlags } from '../../service/create.ts';
import { applyDomainDefaults } from '../../service/domain-defaults.ts';
import { parseCount } from '../../../values/quantity.ts';
import { take } from '../../shared/flags.ts';
import { describeRemovedData } from '../../shared/removed-data.ts';
import { repeated } from '../../shared/repeated-option.ts';
import { previewAdapted } from './adapt.ts';
import { refuseBlanks, refuseLostVariables } from './unset-variables.ts';
import { waitOptionsOf } from '../revision-flags.ts';
import { loadStack, specsOf } from './changes.ts';
import { mayHaveContent, prepareContent, type ContentFlags } from './content.ts';
import { desiredStack } from './desired.ts';
import { hasPlaceholder } from './images.ts';
import { prepareHost } from './project-host.ts';
import { checkImplicitName, checkServiceName } from '../implicit-name.ts';
import { clusterVersionOf, requireSupported } from '../../shared/cluster-version.ts';
import { asPreview, checkAdmission, previewRequestOf, type PreviewFlags } from './preview.ts';
import { readCompose, type ComposeFlags } from '../read-compose.ts';
import type { Report, ValuesFlags } from '../report.ts';
import { withCommandSecrets, type SecretCommandFlags } from './secret-commands.ts';
import { namedStack, pickService } from '../select.ts';
import { describeSources, isOverride } from '../variable-sources.ts';
import { askVolumePlan, showVolumePlan, type VolumeAnswer } from './volume-plan.ts';

export interface PlanFlags
  extends ComposeFlags, WaitFlags, ContentFlags, SecretCommandFlags, ValuesFlags, PreviewFlags {
  readonly prune?: boolean;
  readonly scale?: string[];
  readonly deps?: boolean;
  readonly forceRecreate?: boolean;
  readonly rollbackOnFailure?: boolean;
  readonly upgradeData?: boolean;
  readonly upgradeService?: string[];
  readonly copyData?: boolean;
}

export function withServiceFlags(command: Command): Command {
  return command
    .addOption(repeated('-s, --service <name>', 'only this service and its dependencies; others stay as they are'))
    .option('--no-deps', 'with --service, leave the dependencies out')
    .addOption(repeated('--scale <service=count>', "override the file's replica count"))
    .option('--run-secret-commands', "run the secrets' x-command even in a diff or a dry run");
}

export function withDataFlags(command: Command): Command {
  return command
    .option('--upgrade-data', 'dump each known database that gets another major version, and load it into the new one')
    .addOption(repeated('--upgrade-service <name>', "replace this service's data with its dump if its image changes"))
    .option('--copy-data', 'copy the data of a replaced volume or directory into the empty one that takes its place');
}

export interface PreparedStack {
  readonly project: Project;
  /** The specs as they will be deployed, including the changes that the leader makes to a requested stack. */
  readonly specs: StackSpecs;
  /** What to send to the leader. */
  readonly desired: DesiredStack;
  /** The stack's services when the plan was made. */
  readonly stored: readonly Service[];
  /** Whether the managers were recent enough to run deploys themselves, as checked before the builds. */
  readonly leaderDeploys: boolean;
  /** The leader's warnings that the plan has printed. */
  readonly shownWarnings: readonly string[];
  /** Compares the specs with the cluster's current state. */
  readonly planned: () => Promise<StackPlan>;
}

/** Loads a project, builds and sends its content, and prints the plan. A dry run changes nothing. */
export async function prepareStack(context: Context, flags: PlanFlags, report: Report): Promise<PreparedStack> {
  const { dryRun = false, prune = false } = flags;
  if (flags.detach && flags.rollbackOnFailure)
    throw new AppError('invalid', '--rollback-on-failure waits for the tasks and cannot be used with --detach');
  const dataFlag =
    (flags.upgradeData && '--upgrade-data') ||
    (flags.upgradeService && '--upgrade-service') ||
    (flags.copyData && '--copy-data');
  if (flags.detach && dataFlag)
    throw new AppError('invalid', `${dataFlag} waits for the data and cannot be used with --detach`);
  const named = namedStack(flags, report.stack ?? undefined);
  const preview = previewRequestOf(flags);
  const read =
    flags.imported?.read ??
    (await readCompose(context, flags, { stack: named, preview: preview?.name, hasPlan: true }));

  const original = { ...read, project: await withCommandSecrets(context, selectedPart(read.project, flags), flags) };
  const loaded = preview ? await asPreview(context, original, preview) : original;
  const { project } = loaded;
  const inactiveServices = [...loaded.inactiveServices, ...(project.omitted ?? []).map(({ spec }) => spec.name ?? '')];
  report.stack = project.name;
  if (loaded.sources.length > 0) report.variables = loaded.sources;
  // Convert the specs before awaiting the connection, so that this work overlaps with a remote command's login.
  const written = specsOf(project);
  const omitted = specsOf({ ...project, services: project.omitted ?? [] }).services;
  const all = [...written.services, ...omitted];
  const upgradedServices = flags.upgradeService?.map((name) => fullNameIn(project, name));
  const control = await context.control();
  if (upgradedServices) await requireSupported(context, 'DesiredStack', { upgradedServices });
  await requireInterfaceNamesKnown(written.services, control);
  if (!named) await checkImplicitName(control, read);
  else if ((flags.service ?? flags.imported) === undefined) await checkServiceName(context, read, flags);
  for (const text of flags.scale ?? []) applyScale(project, written, text);
  for (const spec of written.services) flags.imported?.adaptSpec(spec);
  if (flags.imported !== undefined) written.services.forEach(holdImported);
  const contentFlags = { ...flags, timeoutMs: waitOptionsOf(flags).timeoutMs, placeholders: read.placeholders ?? [] };
  // If there are builds or uploads, run the checks before them and read the stack after them, because they change the cluster and take a
  // long time. Otherwise everything is read concurrently.
  const isReadOnly = !mayHaveContent(project, all);
  if (!isReadOnly) await checkAdmission(context, project, flags);
  const deployed = control.list('SERVICE', inStack(project.name));
  const addContent = (): Promise<readonly string[]> => prepareContent(context, loaded, all, contentFlags, deployed);
  const earlyLines = isReadOnly ? addContent() : undefined;
  const [shared, version, earlyStack] = await Promise.all([
    shareNetworks(context, project.name, written),
    clusterVersionOf(context),
    isReadOnly ? loadStack(control, project.name) : undefined,
    deployed,
    earlyLines,
  ]).catch(async (error: unknown) => {
    // Let the registry lookups finish before throwing, because a lookup that outlived the error would add a warning about the closed
    // connection.
    await earlyLines;
    throw error;
  });
  const fileLines = await (earlyLines ?? addContent());
  if (dataFlag && version < 5)
    throw new AppError('unsupported', `the managers are too old for ${dataFlag}; upgrade all of them`);
  const current = earlyStack ?? (await loadStack(control, project.name));
  const stored = current.services;
  await refuseBlanks(loaded.blanks, project, stored);
  refuseLostVariables(loaded.unrecordedFiles, project, stored);
  await prepareHost(control, all, stored, flags.imported?.host);
  await Promise.all(shared.services.map((spec) => completeDomain(context, project, spec, stored, contentFlags)));
  if (flags.forceRecreate)
    forceRecreation(
      shared,
      stored,
      flags.service?.map((name) => fullNameIn(project, name)),
    );
  const request = {
    ...desiredStack(project, shared, { prune, inactiveServices }),
    ...(flags.dataFrom !== undefined && { dataFrom: flags.dataFrom }),
    ...(flags.upgradeData && { upgradesData: true }),
    ...(upgradedServices && { upgradedServices }),
    ...(flags.copyData && { copiesData: true }),
    ...flags.imported?.fields,
  };
  const specs = await previewAdapted(context.io, control, request, current, omitted);
  const inputs = version < 5 ? { ...loaded.inputs, serviceFiles: [], environment: [] } : loaded.inputs;
  const overrides = { names: [...new Set(loaded.sources.filter(isOverride).map(({ name }) => name))] };
  // Send the networks as this client has adapted them. New networks must keep the fixed addresses of omitted services free, and the leader
  // does not know those addresses.
  const desired =
    version < 4 ? specs : { ...request, networks: specs.networks, inputs, ...(version >= 5 && { overrides }) };
  const planFor = (state: StoredStack): StackPlan => keepInactive(planStack(specs, state), inactiveServices);
  const planned = async (): Promise<StackPlan> => planFor(await loadStack(control, project.name));
  const plan = withStarts(planFor(current), stored);
  const builds = (dryRun && flags.build ? buildOrder(project) : []).map(({ image }): PlannedChange => ({
    kind: 'image',
    name: image,
    action: 'build',
    differences: [],
  }));
  report.changes = [...builds, ...listChanges(plan, prune, flags.showValues)];
  const shownWarnings: string[] = [];
  await withHeldNotes(context, async () => {
    printMessage(context.io, `stack ${project.name}`);
    for (const { name } of builds)
      printMessage(context.io, `  * image ${name}: build; its services are updated if it changes`);
    for (const line of [...planLines(plan, prune, flags.showValues), ...fileLines]) printMessage(context.io, line);
    for (const line of describeSources(loaded.sources)) printMessage(context.io, `  ! ${line}`);
    const blocked = await previewPolicies(context, specs.services, stored);
    if (blocked.length > 0) report.blockedFlows = blocked;
    warnOfRotatedData(context, project, plan);
    const askVolumes = (): Promise<VolumeAnswer> => askVolumePlan(context, project.name, specs.services, dryRun);
    // Request the volume plan early only in a dry run or if nothing changes. The request also announces the services to the scheduler,
    // which must not happen if `planDeployment` rejects the deploy.
    const volumes = dryRun || report.changes.length === 0 ? askVolumes() : undefined;
    volumes?.catch(() => undefined);
    // From here on, an error is the cluster's rejection of the deploy.
    if (!dryRun) report.outcome = 'failed';
    const rehearsal = await callIfSupported(control, 'planDeployment', {
      stack: project.name,
      desired,
      ...(flags.rollbackOnFailure && { rollbackOnFailure: true }),
      builds: dryRun && flags.build ? buildOrder(project).flatMap(({ tags }) => tags) : [],
    });
    if (flags.upgradeData) await refuseOldUpgrade(control, rehearsal?.dataLines ?? []);
    shownWarnings.push(...(rehearsal?.warnings ?? (dryRun ? [noRehearsal] : [])));
    if (shownWarnings.length > 0) report.planWarnings = shownWarnings;
    for (const warning of shownWarnings) note(context.io, `warning: ${warning}`);
    await showVolumePlan(context, specs.services, volumes ?? askVolumes());
    for (const line of rehearsal?.dataLines ?? []) printMessage(context.io, line);
  });
  const pruned = prune && !dryRun ? stored.filter(({ id }) => extrasOf(plan.services).includes(id)) : [];
  if (pruned.length > 0) for (const line of await describeRemovedData(control, pruned)) note(context.io, line);
  return { project, specs, desired, stored, leaderDeploys: version >= 3, shownWarnings, planned };
}

/** The names of the services that the deploy creates. */
export function addedServicesOf({ specs, stored }: PreparedStack): string[] {
  const existing = new Set(stored.filter(({ removing }) => !removing).map(({ spec }) => spec.name));
  return specs.services.map(({ name }) => name).filter((name) => !existing.has(name));
}

function completeDomain(
  context: Context,
  project: Project,
  spec: ServiceSpec,
  stored: readonly Service[],
  flags: PlanFlags,
): Promise<void> {
  const source = project.services.find((one) => one.spec.name === spec.name);
  return applyDomainDefaults(context, spec, {
    resolveImage: flags.resolveImage && !hasPlaceholder(spec.task.container.image, flags),
    unordered: (['update', 'rollback'] as const).filter((name) => source?.spec[name]?.order === undefined),
    deployed: stored.find((one) => one.spec.name === spec.name)?.spec,
    isUnbuilt: flags.dryRun === true && (source?.build !== undefined || flags.imported !== undefined),
  });
}

function selectedPart(project: Project, { service, deps = true }: PlanFlags): Project {
  if (service === undefined) return project;
  return narrowProject(
    project,
    service.map((name) => fullNameIn(project, name)),
    deps,
  );
}

function fullNameIn({ name: stack, services }: Project, name: string): string {
  return pickService(stack, new Map(services.map(({ spec: { name: full = '' } }) => [full, full])), name);
}

function applyScale(project: Project, { services }: StackSpecs, text: string): void {
  const [name = '', count] = text.split(/=(.*)/s);
  if (count === undefined) throw new AppError('invalid', `--scale ${text}: expected SERVICE=COUNT`);
  const spec = pickService(project.name, new Map(services.map((one) => [one.name, one])), name);
  if (isGlobal(spec.mode)) throw new AppError('invalid', `--scale ${text}: ${name} is global and cannot be scaled`);
  if (keepsScale(spec))
    throw new AppError(
      'invalid',
      `--scale ${text}: ${name} has the label ${autoscaleLabel in spec.labels ? autoscaleLabel : keepScaleLabel}; use \`tsctl service scale\``,
    );
  spec.replicas = take('--scale', parseCount(count));
}

/**
 * Makes the deploy replace the tasks of the named services, or of all services. As in Compose, the dependencies of named services are not
 * forced.
 */
function forceRecreation(
  { services }: StackSpecs,
  stored: readonly Service[],
  named: readonly string[] | undefined,
): void {
  for (const { name, task } of services.filter((spec) => named?.includes(spec.name) ?? true)) {
    const before = stored.find(({ spec }) => spec.name === name);
    if (before !== undefined) task.forceUpdate = before.spec.task.forceUpdate + 1;
  }
}

function warnOfRotatedData({ io }: Context, { name, preview }: Project, { secrets, configs }: StackPlan): void {
  for (const step of [...secrets, ...configs]) {
    if (step.action === 'create' || step.action === 'extra' || step.stored.rotation === undefined) continue;
    // Do not warn about a preview's generated password, because its value does not come from the project.
    if (preview && step.name === passwordSecretOf(name)) continue;
    note(io, `warning: ${step.name} was rotated, and keeps that content until its source in the project changes`);
  }
}
