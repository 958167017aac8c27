import { Command, Option } from 'commander';
import type { DesiredStack } from '../../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { Mount } from '../../../../proto/gen/tallship/v1/Mount.ts';
import type { ServiceSpec } from '../../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isWithin } from '../../../../proto/model/images/content.ts';
import { domainLabel, withDomainPort, withoutDomainLabels } from '../../../../proto/model/routes/domain-labels.ts';
import { isOlderThan } from '../../../../proto/model/cluster/format-version.ts';
import type { Service, Task } from '../../../../proto/model/index.ts';
import { pickLabels } from '../../../../proto/model/labels/check.ts';
import { portOfSpec } from '../../../../proto/model/routes/routes.ts';
import { changesOf, filesOf } from '../../../../proto/model/stacks/stack-changes.ts';
import { planStack, type StackSpecs, type Step } from '../../../../proto/model/stacks/stack-plan.ts';
import { isServing } from '../../../../proto/model/services/task-status.ts';
import { AppError } from '../../../../proto/rpc/error.ts';
import { note, print, printMessage } from '../../../base/io.ts';
import type { Control } from '../../../client/control.ts';
import type { LoadedCompose } from '../../../compose/load.ts';
import { narrowProject } from '../../../compose/narrow.ts';
import type { Dependency } from '../../../compose/project.ts';
import type { Context } from '../../../context.ts';
import { defaultWait } from '../../../converge/wait.ts';
import { parseCommandLine } from '../../../values/command-line.ts';
import { pairsOf } from '../../../values/pairs.ts';
import { parsePublish } from '../../../values/publish.ts';
import { addRegistryAuth, withAuthFlag, type AuthFlags } from '../../service/create.ts';
import { take } from '../../shared/flags.ts';
import { repeated } from '../../shared/repeated-option.ts';
import { withUnsupported } from '../../shared/unsupported.ts';
import {
  hasProcess,
  replicasOf,
  variablesOf,
  wantsTerminal,
  withProcessFlags,
  type ProcessFlags,
} from './process-commands.ts';
import { previewAdapted } from '../deploy/adapt.ts';
import { loadStack, specsOf } from '../deploy/changes.ts';
import { prepareContent, type ContentFlags } from '../deploy/content.ts';
import { deploy } from '../deploy.ts';
import { desiredStack } from '../deploy/desired.ts';
import { prepareHost } from '../deploy/project-host.ts';
import { checkImplicitName } from '../implicit-name.ts';
import { runsDeployments } from '../legacy/version.ts';
import { createJob, OneOffJob } from './one-off-job.ts';
import { oneOffSpec } from './one-off-spec.ts';
import { runNote } from '../project-copies.ts';
import { readStackOrPreview } from '../deploy/preview.ts';
import type { ComposeFlags } from '../read-compose.ts';
import { reporting } from '../report.ts';
import { pullFlagsOf } from '../deploy/resolve-image.ts';
import { runMountsOf, type RunMounts } from './run-mounts.ts';
import { withCommandSecrets } from '../deploy/secret-commands.ts';
import { pickService } from '../select.ts';
import { askVolumePlan, showVolumePlan } from '../deploy/volume-plan.ts';

interface RunFlags extends ComposeFlags, ProcessFlags, AuthFlags {
  readonly deps: boolean;
  readonly build?: boolean;
  readonly pull?: 'always' | 'missing';
  readonly entrypoint?: string;
  readonly label?: string[];
  readonly volume?: string[];
  readonly publish?: string[];
  readonly servicePorts?: boolean;
  readonly capAdd?: string[];
  readonly capDrop?: string[];
}

/** The `run` command of `stack` and `compose`. The caller adds the flags that select the project, to this command or to its parent. */
export function runCommand(context: Context, publishFlag = '--publish <port>'): Command {
  const command = new Command('run')
    .description('Run a one-off command in a new container of a service, then remove it')
    .argument('<service>', 'a service of the Compose file')
    .argument('[command...]', "overrides the service's command");
  withAuthFlag(withProcessFlags(command))
    .option('--rm', 'remove the container afterwards, which is the default')
    .option('--no-deps', 'do not start the services that it depends on')
    .option('--build', 'show the build, and replace an image from `compose build --build-arg`')
    .option('--no-build', 'use the deployed or existing image')
    .addOption(
      new Option('--pull <when>', 'always follows the tag, and missing does not (default: only without data)').choices([
        'always',
        'missing',
      ]),
    )
    .option('--quiet-pull', 'hide pull progress, which is the default')
    .option('--entrypoint <command>', "override the service's entrypoint")
    .addOption(repeated('-v, --volume <mount>', 'mount a volume, or a path of this machine, which must be a node'))
    .addOption(repeated(publishFlag, 'publish a port on every node'))
    .addOption(new Option('-P, --service-ports', "publish the service's ports").conflicts('publish'))
    .addOption(repeated('-l, --label <key=value>', 'set a container label'))
    .addOption(repeated('--cap-add <capability>', 'add a Linux capability'))
    .addOption(repeated('--cap-drop <capability>', 'drop a Linux capability'));
  const redirect = 'progress goes to standard error; redirect that instead';
  withUnsupported(
    command,
    ['--use-aliases', "it would receive the service's traffic; deploy it with `tsctl stack deploy --service`"],
    ['--name <name>', 'use the name that --detach prints'],
    ['--env-from-file <file>', "use --env, or the service's env_file"],
    ['--remove-orphans', 'use `tsctl stack deploy --prune`'],
    ['-q, --quiet', redirect],
    ['--quiet-build', redirect],
  );
  return command.action((service: string, words: string[]) => run(context, service, words, command.optsWithGlobals()));
}

async function run(context: Context, name: string, words: readonly string[], flags: RunFlags): Promise<void> {
  const { io } = context;
  if ([...(flags.composeFile ?? []), ...(flags.file ?? [])].includes('-'))
    throw new AppError('invalid', 'standard input belongs to the command; save the Compose file and pass its path');
  const entrypoint =
    flags.entrypoint === undefined ? undefined : take('--entrypoint', parseCommandLine(flags.entrypoint)).words;
  const ports = (flags.publish ?? []).flatMap((text) => take('--publish', parsePublish(text)));
  const loaded = await readStackOrPreview(context, { ...flags, service: [name] });
  const { name: stack, services } = loaded.project;
  const fullName = pickService(stack, new Map(services.map(({ spec: { name: full = '' } }) => [full, full])), name);
  const control = await context.control();
  if (!(await runsDeployments(context)) || (await control.list('NODE')).some((node) => isOlderThan(node, 3)))
    throw new AppError(
      'failedPrecondition',
      'one-off commands need every node upgraded; use `tsctl stack exec` until then',
    );
  if (flags.projectName === undefined) await checkImplicitName(control, loaded);
  const added = await runMountsOf(context, loaded, flags.volume ?? []);
  const deployed = (await loadStack(control, stack)).services;
  // Send the progress of the preparation to standard error, because standard output belongs to the one-off command.
  context.io = { ...io, stdout: io.stderr };
  if (flags.deps) await startDependencies(context, loaded, fullName, deployed, flags);
  const source = await prepareService(context, loaded, fullName, deployed, flags, added);
  context.io = io;
  const copied = runNote(source);
  if (copied !== undefined) note(io, copied);
  const spec = oneOffSpec(source, {
    stack,
    serviceId: deployed.find((service) => service.spec.name === fullName)?.id,
    ports: flags.servicePorts ? source.ports : ports,
    command: words,
    entrypoint,
    env: variablesOf(io, flags),
    labels: pairsOf(flags.label),
    user: flags.user,
    workdir: flags.workdir,
    capAdd: flags.capAdd ?? [],
    capDrop: flags.capDrop ?? [],
    tty: wantsTerminal(io, flags),
    detach: flags.detach === true,
  });
  addRegistryAuth(context, spec, flags);
  const job = await createJob(control, fullName, spec);
  if (!flags.detach) return new OneOffJob(context, control, job).attach(flags.interactive);
  await new OneOffJob(context, control, job).waitForStart();
  print(io, job.spec.name);
}

function contentFlagsOf({ build, pull }: RunFlags): ContentFlags {
  return {
    build: build !== false,
    keepsBuildArgs: build !== true,
    quietBuild: build !== true,
    ...pullFlagsOf(pull),
  };
}

/**
 * Deploys the service's dependencies that are not up. A dependency that is up is left unchanged, so that a one-off command never restarts a
 * database.
 */
async function startDependencies(
  context: Context,
  { project }: LoadedCompose,
  name: string,
  deployed: readonly Service[],
  flags: RunFlags,
): Promise<void> {
  const needed = narrowProject(project, [name], true).services.flatMap(({ dependsOn }) => dependsOn);
  const tasks = await replicasOf(
    context,
    deployed.filter(({ spec }) => needed.some(({ service }) => service === spec.name)),
  );
  const unmet = needed.filter((one) => !tasks.some((task) => task.serviceName === one.service && meets(task, one)));
  if (unmet.length === 0) return;
  const service = [...new Set(unmet.map((one) => one.service))];
  // Do not deploy a preview's dependencies here, because only the preview's own deploy knows which data to clone for them.
  if (project.preview !== undefined)
    throw new AppError(
      'failedPrecondition',
      `${name} depends on services that are not up: ${service.join(', ')}; deploy the preview again, or use --no-deps`,
    );
  const { detach: _, ...others } = flags;
  await reporting(context, project.name, {}, (report) =>
    deploy(context, { ...others, ...contentFlagsOf(flags), service, deps: false }, report),
  );
}

function meets(task: Task, { condition }: Dependency): boolean {
  if (condition === 'healthy') return isServing(task) && task.status.checkFailure === undefined;
  return task.status.state === 'COMPLETE' || (condition === 'started' && hasProcess(task));
}

/**
 * Prepares one service as a deploy would: its image, project files, networks, secrets and configs. Returns the service's completed spec.
 */
async function prepareService(
  context: Context,
  loaded: LoadedCompose,
  name: string,
  deployed: readonly Service[],
  flags: RunFlags,
  added: RunMounts,
): Promise<ServiceSpec> {
  const control = await context.control();
  const project = await withCommandSecrets(context, narrowProject(loaded.project, [name], false), {});
  const specs = specsOf(project);
  const [spec] = specs.services;
  if (spec === undefined) throw new AppError('notFound', `no such service: ${name}`);
  const others = specsOf({ ...project, services: project.omitted ?? [] }).services.filter((other) =>
    sharesMounts([...spec.task.container.mounts, ...added.mounts], other.task.container.mounts),
  );
  const contentFlags = { ...contentFlagsOf(flags), timeoutMs: defaultWait.timeoutMs };
  for (const line of await prepareContent(context, { ...loaded, project }, [spec, ...others], contentFlags))
    printMessage(context.io, line);
  await prepareHost(control, specs.services, deployed);
  const written = desiredStack(project, specs, { prune: false, inactiveServices: [] });
  const adapted = await previewAdapted(context.io, control, written, await loadStack(control, project.name));
  if (spec.task.container.mounts.length > 0) await checkData(control, project.name, adapted, deployed);
  await createReferenced(control, project.name, adapted, spec);
  const { container, placement } = spec.task;
  container.mounts = [...new Map([...container.mounts, ...added.mounts].map((one) => [one.target, one])).values()];
  placement.constraints.push(...added.constraints);
  // Tell the scheduler about the undeployed services that share the job's volumes, so that a new volume is created on a node where they can
  // run too.
  const upcoming = [spec, ...others].filter((one) => !deployed.some((service) => service.spec.name === one.name));
  if (upcoming.length > 1)
    await showVolumePlan(context, upcoming, askVolumePlan(context, project.name, upcoming, false));
  return spec;
}

/**
 * Throws if a deploy would refuse the service's mounts: an external volume is missing, or a mount leaves a database behind. Otherwise the
 * job would fill a new volume, which the next deploy would mistake for the real data. An undeployed service of a deployed stack is not
 * checked, because a service that is only used with `run` may have a command that a deploy refuses.
 */
async function checkData(
  control: Control,
  stack: string,
  adapted: DesiredStack,
  deployed: readonly Service[],
): Promise<void> {
  const services = adapted.services.flatMap((spec) => {
    const stored = deployed.find((service) => service.spec.name === spec.name)?.spec;
    if (stored === undefined && deployed.length > 0) return [];
    // Check the service without its new ports and domains, because the job has none. Its deployed domain labels stay in the plan, because
    // other services may inherit settings from those routes.
    const labels = { ...withoutDomainLabels(spec.labels), ...(stored && domainLabelsOf(stored)) };
    return { ...spec, labels, ports: [] };
  });
  await control.call((api, options) => api.planDeployment({ stack, desired: { ...adapted, services } }, options));
}

function domainLabelsOf(spec: ServiceSpec): Record<string, string> {
  return pickLabels(withDomainPort(spec.labels, portOfSpec(spec)), (key) => key.startsWith(domainLabel));
}

function sharesMounts(a: readonly Mount[], b: readonly Mount[]): boolean {
  const sourcesOf = (mounts: readonly Mount[]): string[] => mounts.flatMap(({ source }) => source || []);
  return sourcesOf(a).some((own) => sourcesOf(b).some((other) => isWithin(own, other) || isWithin(other, own)));
}

/** Creates the networks, secrets and configs that the service lacks, as the stack's own. Those that exist stay as they are. */
async function createReferenced(control: Control, stack: string, specs: StackSpecs, spec: ServiceSpec): Promise<void> {
  const used = new Set([...filesOf(spec), ...spec.task.networks.map(({ network }) => network)]);
  const missing = <Spec>(steps: readonly Step<Spec>[]): Step<Spec>[] =>
    steps.filter(({ action, name }) => action === 'create' && used.has(name));
  await control.change(async () => {
    const { networks, secrets, configs } = planStack(specs, await loadStack(control, stack));
    return changesOf({
      services: [],
      networks: missing(networks),
      secrets: missing(secrets),
      configs: missing(configs),
    });
  });
}
