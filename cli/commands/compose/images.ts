import type { Command } from 'commander';
import { isFinal } from '../../../proto/model/index.ts';
import { toAppError } from '../../../proto/rpc/error.ts';
import { note, print } from '../../base/io.ts';
import { buildOrder } from '../../compose/build-order.ts';
import { narrowProject } from '../../compose/narrow.ts';
import type { Project } from '../../compose/project.ts';
import type { Context } from '../../context.ts';
import { pairsOf } from '../../values/pairs.ts';
import { buildImage } from '../image/build-image.ts';
import { withTag } from '../image/names.ts';
import { pullImage } from '../image/pull.ts';
import { pushImage } from '../image/transfer.ts';
import { repeated } from '../shared/repeated-option.ts';
import { withUnsupported } from '../shared/unsupported.ts';
import { replicasOf, variablesOf } from '../stack/run/process-commands.ts';
import { buildArgsLabel } from '../stack/deploy/images.ts';
import { readCompose } from '../stack/read-compose.ts';
import { pickService, type StackFlags } from '../stack/select.ts';
import { deployedServices, verb } from './translate.ts';

interface ImageFlags {
  readonly quiet?: boolean;
  readonly includeDeps?: boolean;
}

async function loadProject(
  context: Context,
  flags: StackFlags,
  names: string[],
  withDependencies = false,
): Promise<Project> {
  const { project } = await readCompose(context, { ...flags, service: names }, { isLocal: true });
  if (names.length === 0) return project;
  const byName = new Map(project.services.map(({ spec: { name = '' } }) => [name, name]));
  return narrowProject(
    project,
    names.map((name) => pickService(project.name, byName, name)),
    withDependencies,
  );
}

async function attempt({ io }: Context, work: Promise<unknown>, mayFail = false): Promise<void> {
  await work.catch((error: unknown) => {
    if (!mayFail || io.signal.aborted) throw error;
    note(io, `warning: ${toAppError(error).message}`);
  });
}

interface BuildFlags extends ImageFlags {
  readonly buildArg?: string[];
  readonly cache: boolean;
  readonly pull?: boolean;
  readonly push?: boolean;
  readonly withDependencies?: boolean;
}

export function buildCommand(context: Context): Command {
  const command = verb<BuildFlags>('build', "Build the services' images", async (names, flags) => {
    const { quiet = false } = flags;
    const project = await loadProject(context, flags, names, flags.withDependencies);
    const args = pairsOf(variablesOf(context.io, { env: flags.buildArg ?? [] }));
    const imageIds = new Map<string, string>();
    for (const build of buildOrder(project)) {
      if (!quiet) print(context.io, `building ${build.image}`);
      const mark = Object.keys(args).length > 0 && { [buildArgsLabel]: build.image };
      const chosen = {
        ...build,
        args: { ...build.args, ...args },
        labels: { ...build.labels, ...mark },
        noCache: build.noCache || !flags.cache,
        pull: build.pull || flags.pull === true,
      };
      imageIds.set(build.image, await buildImage(context, chosen, { quiet, imageIds }));
    }
    if (flags.push) await push(context, project, flags);
  })
    .addOption(
      repeated('--build-arg <NAME=value>', 'set a build argument; `up` and `run` keep the image until --build'),
    )
    .option('--no-cache', 'do not use the build cache')
    .option('--pull', 'look for newer base images')
    .option('--push', 'push the images afterwards')
    .option('--with-dependencies', 'build the services that they depend on too')
    .option('-q, --quiet', 'hide the build output');
  const others = [
    '--builder <name>',
    '--check',
    '-m, --memory <bytes>',
    '--print',
    '--provenance <value>',
    '--sbom <value>',
  ];
  return withUnsupported(
    command,
    ['--ssh <agent>', '`up` and `run` build from the file alone; set build.ssh there'],
    ...others.map((flag) => [flag, 'build and push with `docker compose`, then deploy with --no-build'] as const),
  );
}

type PushFlags = ImageFlags & { readonly ignorePushFailures?: boolean };

async function push(context: Context, project: Project, { quiet, ignorePushFailures }: PushFlags): Promise<void> {
  for (const { tags, image, hasDefaultName } of buildOrder(project)) {
    for (const tag of tags.filter((one) => one !== image || !hasDefaultName))
      await attempt(context, pushImage(context, withTag(tag), quiet), ignorePushFailures);
  }
}

export function pushCommand(context: Context): Command {
  return verb<PushFlags>('push', 'Push the built images that have a name', async (names, flags) =>
    push(context, await loadProject(context, flags, names, flags.includeDeps), flags),
  )
    .option('--ignore-push-failures', 'only warn about images that cannot be pushed')
    .option('--include-deps', 'push the services that they depend on too')
    .option('-q, --quiet', 'hide progress');
}

type PullFlags = ImageFlags & { readonly ignoreBuildable?: boolean; readonly ignorePullFailures?: boolean };

export function pullCommand(context: Context): Command {
  const command = verb<PullFlags>(
    'pull',
    "Pull the services' images to the nodes that run them",
    async (names, flags) => {
      const project = await loadProject(context, flags, names, flags.includeDeps);
      const tasks = await replicasOf(
        context,
        (await deployedServices(context, { projectName: project.name }, [])).services,
      );
      for (const { spec, build } of project.services) {
        const { image = '', platform, pullPolicy } = spec.task?.container ?? {};
        if (
          build?.hasDefaultName ||
          (build && flags.ignoreBuildable) ||
          pullPolicy === 'never' ||
          pullPolicy === 'build'
        )
          continue;
        const own = tasks.filter(({ serviceName, status }) => serviceName === spec.name && !isFinal(status.state));
        for (const node of own.length === 0 ? [undefined] : new Set(own.map(({ nodeId }) => nodeId))) {
          context.node = node;
          const pulled = pullImage(context, image, { quiet: flags.quiet === true, ...(platform && { platform }) });
          await attempt(context, pulled, flags.ignorePullFailures === true || build !== undefined);
        }
      }
    },
  )
    .option('--ignore-buildable', 'skip the services that have a build section')
    .option('--ignore-pull-failures', 'only warn about images that cannot be pulled')
    .option('--include-deps', 'pull the services that they depend on too')
    .option('-q, --quiet', 'hide progress');
  return withUnsupported(command, ['--policy <policy>', 'nodes pull missing images by themselves', 'always']);
}
