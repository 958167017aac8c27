import type { Command } from 'commander';
import type { ServiceSpec } from '../../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { volumeOptionsOf } from '../../../../proto/model/data/replication-options.ts';
import { compareTaskStates, type Service } from '../../../../proto/model/index.ts';
import { inStack } from '../../../../proto/model/stacks/stack.ts';
import { AppError } from '../../../../proto/rpc/error.ts';
import type { Control } from '../../../client/control.ts';
import { buildOrder } from '../../../compose/build-order.ts';
import type { LoadedCompose } from '../../../compose/load.ts';
import type { Project } from '../../../compose/project.ts';
import { isOnNoNode, sendBoundVolumes } from '../../../content/bound-volumes.ts';
import { checkoutOf } from '../../../content/checkout.ts';
import { ContentClient } from '../../../content/client.ts';
import { FilePlanner, type FileFlags, type FilePlan, type FilePlannerOptions } from '../../../content/file-planner.ts';
import type { History } from '../../../content/history.ts';
import { findSources } from '../../../content/sources.ts';
import type { Context } from '../../../context.ts';
import { note } from '../../../base/io.ts';
import { isVersion1 } from '../../../legacy/agents.ts';
import { repeated } from '../../shared/repeated-option.ts';
import { listVolumeCopies } from '../../volume/cluster.ts';
import { prepareImages, type ImageFlags } from './images.ts';
import type { ImportedStack } from './imported.ts';
import { keepNetworkOrder } from './network-order.ts';

export type ContentFlags = ImageFlags & Omit<FileFlags, 'imported'> & { readonly imported?: ImportedStack | undefined };

export function withFileFlags(command: Command): Command {
  return command
    .addOption(
      repeated('--delete-files <path>', 'delete deployed files below this project path that the project no longer has'),
    )
    .addOption(repeated('--relocate <path>', "give up the data of this project path for this checkout's copy"));
}

/**
 * Whether a deploy may have images to build or project files to send; a volume's `device` may be a directory of the project. If false,
 * `prepareContent` only asks registries for digests.
 */
export function mayHaveContent(project: Project, services: readonly ServiceSpec[]): boolean {
  const mounts = services.flatMap(({ task }) => task.container.mounts);
  return (
    buildOrder(project).length > 0 || mounts.some((one) => one.project !== undefined || 'device' in one.volumeOptions)
  );
}

/**
 * Builds images, sends project files, and fills in the specs with their digests. Returns once the images and files would survive the loss
 * of any one node. A dry run only fills in the specs. Returns the plan's lines about files and image upgrades. `services` include those
 * that this deploy omits, because their mounts decide which files count as writable data. `listed` are the stack's deployed services, if
 * the caller is already reading them.
 */
export async function prepareContent(
  context: Context,
  { project, directory, file }: LoadedCompose,
  services: readonly ServiceSpec[],
  flags: ContentFlags & { readonly timeoutMs: number },
  listed?: Promise<readonly Service[]>,
): Promise<readonly string[]> {
  const control = await context.control();
  const deployed = listed ?? Promise.resolve(await control.list('SERVICE', inStack(project.name)));
  await keepNetworkOrder(control, file, services, deployed);
  await sendBoundVolumes(services, {
    stack: project.name,
    directory,
    loadHistory: async () => loadHistory(control, await deployed),
    isOnNoNode: (path) => isOnNoNode(context, path),
  });
  const sources = findSources(project.name, directory, services);
  const isNeeded = sources.length > 0 || buildOrder(project).length > 0;
  const opened = isNeeded
    ? await ContentClient.open(context, directory, (project.preview ?? flags.imported) !== undefined)
    : undefined;
  const client = opened?.isSupportedByLeader ? opened : undefined;
  const history = sources.length > 0 ? await loadHistory(control, await deployed) : { services: [], copies: [] };
  // Plan the project files before building images, so that a missing file is reported at once.
  const checkout = checkoutOf(directory, file.at.file);
  const { uploads, lines } = await planFiles(context, client, { directory, checkout, sources, history, flags });
  if (!flags.dryRun) for (const [key, snapshot] of uploads) await client?.addFiles(key, snapshot);
  const upgrades = await prepareImages(context, {
    project,
    services: services.filter(
      ({ name }) => project.services.some(({ spec }) => spec.name === name) && !flags.imported?.hasImage(name),
    ),
    client,
    flags,
    deployed,
    // An agent of an earlier release does not report `hasDefaultRegistry`. Assume that images without a registry in their name may be
    // pushed, because such an agent has a default registry only if one was configured.
    pushesShortNames: opened?.host.hasDefaultRegistry ?? true,
  });
  await client?.waitForCopies(flags.timeoutMs);
  return [...lines, ...upgrades];
}

async function planFiles(
  { io }: Context,
  client: ContentClient | undefined,
  project: Pick<FilePlannerOptions, 'directory' | 'checkout' | 'sources' | 'history' | 'flags'>,
): Promise<FilePlan> {
  const warn = (message: string): void => note(io, `warning: ${message}`);
  if (client !== undefined) {
    const {
      nodes,
      originId,
      host: { projectsDirectory },
    } = client;
    const outdated = nodes.filter(isVersion1).map(({ description }) => description.hostname);
    if (outdated.length > 0)
      warn(`built images and project files cannot reach these nodes until they are upgraded: ${outdated.join(', ')}`);
    return new FilePlanner({
      ...project,
      nodes,
      originId,
      projectsDirectory,
      client,
      warn,
    }).plan();
  }
  const [named] = [...(project.flags.deleteFiles ?? []), ...(project.flags.relocate ?? [])];
  if (named !== undefined) throw new AppError('invalid', `${named} is not among the project files that are deployed`);
  for (const { name, path, uses } of project.sources) {
    warn(`${name} is not sent until the managers are upgraded; each node mounts its own ${path}`);
    for (const { mount } of uses) delete mount.project;
  }
  return { uploads: new Map(), lines: [] };
}

async function loadHistory(control: Control, services: readonly Service[]): Promise<History> {
  const tasks = services.length === 0 ? [] : await control.list('TASK', { serviceIds: services.map(({ id }) => id) });
  const byService = Map.groupBy(
    tasks.filter(({ nodeId }) => nodeId !== ''),
    ({ serviceId }) => serviceId,
  );
  const nodesOf = (serviceId: string): string[] => {
    const all = byService.get(serviceId) ?? [];
    const current = all.filter(({ desiredState }) => compareTaskStates(desiredState, 'RUNNING') <= 0);
    return (current.length > 0 ? current : all).map(({ nodeId }) => nodeId);
  };
  const all = await listVolumeCopies(control);
  const { copies = [], stale = [] } = Object.groupBy(all, ({ status }) => (status === 'stale' ? 'stale' : 'copies'));
  const failingOver = copies.flatMap(({ source, protection }) =>
    volumeOptionsOf(protection?.labels ?? {}).failover === 'auto' ? source : [],
  );
  return { services: services.map(({ id, spec }) => ({ spec, nodeIds: nodesOf(id) })), copies, stale, failingOver };
}
