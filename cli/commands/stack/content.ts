import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { compareTaskStates, type Service } from '../../../proto/model/index.ts';
import { stackLabel } from '../../../proto/model/stack.ts';
import type { Control } from '../../client/control.ts';
import type { LoadedCompose } from '../../compose/load.ts';
import { ContentClient } from '../../content/client.ts';
import { FilePlanner } from '../../content/file-planner.ts';
import type { History } from '../../content/history.ts';
import type { Snapshot } from '../../content/snapshot.ts';
import { findSources, type Source } from '../../content/sources.ts';
import type { Context } from '../../context.ts';
import { note } from '../../base/io.ts';
import { isVersion1 } from '../../legacy/agents.ts';
import { listVolumeCopies } from '../volume/cluster.ts';
import { prepareImages, type ImageFlags } from './images.ts';

/**
 * Builds images, sends project files, and completes the specs in place with their digests. Returns once both are safe from the loss
 * of any one node. A dry run only completes the specs.
 */
export async function prepareContent(
  context: Context,
  { project, directory }: LoadedCompose,
  services: readonly ServiceSpec[],
  flags: ImageFlags & { readonly timeoutMs: number },
): Promise<void> {
  const control = await context.control();
  const deployed = await control.list('SERVICE', { labels: [`${stackLabel}=${project.name}`] });
  const sources = findSources(project.name, directory, services);
  const isNeeded = sources.length > 0 || project.services.some(({ build }) => build !== undefined);
  const opened = isNeeded ? await ContentClient.open(context, directory) : undefined;
  const client = opened?.isSupportedByLeader ? opened : undefined;
  const history = sources.length > 0 ? await loadHistory(control, deployed) : { services: [], copies: [] };
  // Before the builds, so that a missing file is reported at once.
  const uploads = await planFiles(context, client, { directory, sources, history });
  if (!flags.dryRun) for (const [key, snapshot] of uploads) await client?.addFiles(key, snapshot);
  await prepareImages(context, {
    project,
    services,
    client,
    flags,
    deployed,
    // An agent of an earlier release has no default registry other than a configured one.
    pushesShortNames: opened?.host.hasDefaultRegistry ?? true,
  });
  await client?.waitForCopies(flags.timeoutMs);
}

async function planFiles(
  { io }: Context,
  client: ContentClient | undefined,
  project: { readonly directory: string; readonly sources: readonly Source[]; readonly history: History },
): Promise<ReadonlyMap<string, Snapshot>> {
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
      preview: client.preview.bind(client),
      warn,
    }).plan();
  }
  for (const { name, path, uses } of project.sources) {
    warn(`${name} is not sent until the managers are upgraded; each node mounts its own ${path}`);
    for (const { mount } of uses) delete mount.project;
  }
  return new Map();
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
  const copies = (await listVolumeCopies(control)).filter(({ status }) => status !== 'stale');
  return { services: services.map(({ id, spec }) => ({ spec, nodeIds: nodesOf(id) })), copies };
}
