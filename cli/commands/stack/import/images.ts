/** Gives the services of an import the images that they run under Docker, so that the move upgrades nothing. */
import { PassThrough } from 'node:stream';
import { mapLimited } from '../../../../proto/base/map-limited.ts';
import { command } from '../../../../proto/base/text/command-line.ts';
import type { Platform } from '../../../../proto/gen/tallship/v1/Platform.ts';
import type { ServiceSpec } from '../../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { imageContentOf } from '../../../../proto/model/images/content.ts';
import { familiarName, isLocallyNamed, registryOf } from '../../../../proto/model/images/registry.ts';
import type { Node } from '../../../../proto/model/index.ts';
import { repositoryOf } from '../../../../proto/model/rights/image-rights.ts';
import { imageLabel } from '../../../../proto/model/stacks/stack.ts';
import { AppError } from '../../../../proto/rpc/error.ts';
import { ifFound } from '../../../base/if-found.ts';
import { note } from '../../../base/io.ts';
import type { Project } from '../../../compose/project.ts';
import type { ContentClient } from '../../../content/client.ts';
import { registryAuthOf } from '../../image/credentials.ts';
import { splitTag, withoutDigest, withTag } from '../../image/names.ts';
import type { ProgressLine } from '../../image/pull.ts';
import { nodePlatforms } from '../../service/platforms.ts';
import { queryImage } from '../../service/pin-image.ts';
import { readRepoDigests } from './containerd-store.ts';
import { words } from './docker-host.ts';
import { nameOf, type DockerContainer, type DockerImage, type DockerProject } from './docker-types.ts';
import { runStep, type Import } from './node-steps.ts';
import { containersOf, imageOf, keyOfService, withoutImage } from './origins.ts';
import { obstacleTo, type PlacedItem } from './placement.ts';
import type { Daemon } from './survey.ts';

export interface RunningImage {
  /** The name that the service gets. */
  readonly name: string;
  readonly image: DockerImage;
  /** Whether the Compose file says how to build the image. */
  readonly isBuilt: boolean;
  /** Whether the image has got its name on the Docker host, from a build, load or tag that the Compose file does not describe. */
  readonly isNamedByHand: boolean;
  readonly platforms: Platform[];
  /** The digest under which a registry serves the image. Without one, the image is copied from Docker. */
  readonly digest?: string;
  /** The image's ID and content manifest in the cluster, once it has been copied. */
  readonly stored?: { readonly id: string; readonly manifest: string };
}

/** By service name. A service that has no container is missing, unless another service runs its image. */
export type RunningImages = ReadonlyMap<string, RunningImage>;

const fetchesMax = 4;
const transitName = 'tallship-import';

interface RemoteImage {
  readonly Platforms?: Platform[];
  readonly Config?: DockerImage['Config'];
}

/**
 * Adds the images that Docker has forgotten, but that their registries still serve. Some versions of Docker keep no record of a running
 * image in containerd's store once a pull has moved its tag. The container still names the image by its digest.
 */
export async function withPulledImages({ context, daemon }: Import, docker: DockerProject): Promise<DockerProject> {
  if (!daemon.hasContainerdStore) return docker;
  const describe = async ({ Image: Id, Config }: DockerContainer): Promise<DockerImage[]> => {
    const reference = `${withoutDigest(Config.Image)}@${Id}`;
    const found = await queryImage<RemoteImage>(context, reference, '?config=1').catch(() => undefined);
    const [platform] = found?.Platforms ?? [];
    if (platform === undefined) return [];
    // The answer lacks the image's environment and command, so use those of the container.
    const config = { ...Config, Volumes: found?.Config?.Volumes ?? null };
    return [
      {
        Id,
        RepoDigests: [reference],
        Os: platform.os,
        Architecture: platform.architecture,
        Size: 0,
        isRemote: true,
        Config: config,
      },
    ];
  };
  const pulled = await Promise.all(withoutImage(docker).map(describe));
  return { ...docker, images: [...docker.images, ...pulled.flat()] };
}

export async function findImages(
  { context, host, daemon }: Import,
  docker: DockerProject,
  project: Project,
  specs: readonly ServiceSpec[],
): Promise<RunningImages> {
  const find = async (spec: ServiceSpec): Promise<[string, RunningImage][]> => {
    const written = spec.task.container.image;
    const alike = specs.filter(({ task }) => task.container.image === written);
    const [container] = [spec, ...alike].flatMap((one) =>
      containersOf(docker, one).toSorted((a, b) => Number(b.State.Running) - Number(a.State.Running)),
    );
    if (container === undefined) return [];
    const image = imageOf(docker, container);
    if (image === undefined) {
      const advice = `first run \`docker compose up -d --force-recreate ${words([keyOfService(spec)])}\` there, which starts the image that now has the tag, and check that the service has its data`;
      throw new AppError(
        'failedPrecondition',
        `${host.name} no longer has the image of ${nameOf(container)}; ${advice}`,
      );
    }
    const isBuilt = project.services.some((one) => one.build && alike.some(({ name }) => name === one.spec.name));
    const name = withoutDigest(
      isBuilt || container.Config.Image.startsWith('sha256:') ? written : container.Config.Image,
    );
    const platforms = [{ os: image.Os, architecture: image.Architecture }];
    const own = { name, image, isBuilt, isNamedByHand: false, platforms };
    const mayPull = image.isRemote === true || (!isBuilt && spec.task.container.pullPolicy !== 'never');
    for (const digest of mayPull ? digestsOf(daemon, container, image, name) : []) {
      const found = await queryImage<RemoteImage>(context, `${name}@${digest}`).catch(() => undefined);
      if (found !== undefined)
        return [[spec.name, { ...own, digest, platforms: nodePlatforms(found.Platforms ?? []) }]];
    }
    if (isBuilt || registryOf(name) !== '') return [[spec.name, own]];
    const repoDigests = daemon.hasContainerdStore ? await readRepoDigests(host, image) : (image.RepoDigests ?? []);
    return [[spec.name, { ...own, isNamedByHand: isLocallyNamed(name, repoDigests) }]];
  };
  return new Map((await Promise.all(specs.map(find))).flat());
}

/** The digests under which the repository of `name` may serve a container's image. The one that the container names comes first. */
function digestsOf(daemon: Daemon, { Config }: DockerContainer, image: DockerImage, name: string): Set<string> {
  // Docker lists its Hub's repositories by their short names.
  const repository = familiarName(repositoryOf(name));
  const named = [Config.Image, ...(image.RepoDigests ?? [])]
    .filter((reference) => familiarName(repositoryOf(reference)) === repository)
    .flatMap((reference) => reference.split('@')[1] ?? []);
  // In containerd's store, an image has no `RepoDigests` once a pull has moved its tag to a newer one.
  return new Set(daemon.hasContainerdStore ? [...named, image.Id] : named);
}

export function applyImage({ task }: ServiceSpec, { name, digest, stored, platforms, image }: RunningImage): void {
  const { container, placement } = task;
  container.image = digest === undefined ? name : `${name}@${digest}`;
  if (container.platform === '') placement.platforms = platforms;
  if (digest !== undefined) return;
  container.labels[imageLabel] = stored?.id ?? image.Id;
  if (stored !== undefined) container.imageContent = `${name}@${stored.manifest}`;
}

/** Stores the images that no registry serves in the cluster, as a deploy does with built images. */
export async function copyImages(run: Import, client: ContentClient, images: RunningImages): Promise<RunningImages> {
  const stored = new Map<string, NonNullable<RunningImage['stored']>>();
  const result = new Map(images);
  for (const [service, running] of images) {
    if (running.digest !== undefined) continue;
    const id = stored.get(running.image.Id)?.id ?? (await loadImage(run, running));
    const own = stored.get(running.image.Id) ?? { id, manifest: await client.addImage(id) };
    stored.set(running.image.Id, own);
    result.set(service, { ...running, stored: own });
  }
  return result;
}

/** Loads an image without its tags, which would hide a registry's image of the same name from later deploys. Returns its ID. */
async function loadImage({ context, host }: Import, { name, image }: RunningImage): Promise<string> {
  const engine = await context.engine();
  if ((await ifFound(engine.json('GET', `/images/${image.Id}/json`))) !== undefined) return image.Id;
  note(context.io, `copying image ${name}`);
  const stream = new PassThrough();
  const load = async (): Promise<string> => {
    let id = image.Id;
    for await (const line of engine.lines<ProgressLine>('POST', '/images/load', { query: { quiet: true }, stream })) {
      if (line.error !== undefined)
        throw new AppError('failedPrecondition', `cannot load image ${name}: ${line.error}`);
      // With containerd's image store, Docker's ID is the digest of the manifest, and so differs from the cluster's.
      id = /sha256:\w{64}/.exec(line.stream ?? '')?.[0] ?? id;
    }
    stream.resume();
    return id;
  };
  const saving = host.stream(`docker save ${words([image.Id])}`, [], stream);
  return (await Promise.all([load(), saving]).finally(() => stream.destroy()))[0];
}

export interface FetchPlan {
  readonly images: RunningImages;
  readonly specs: readonly ServiceSpec[];
  readonly nodes: readonly Node[];
  readonly items: readonly PlacedItem[];
  readonly timeoutMs: number;
}

/**
 * Puts each service's image on the nodes where the service may start, so that no download lengthens the outage. An image that was named by
 * hand becomes an ordinary loaded image of each such node, which outlasts the stack. Its spec is changed in place to name only the tag.
 */
export async function fetchImages(run: Import, client: ContentClient, plan: FetchPlan): Promise<void> {
  const { specs, nodes, items, timeoutMs } = plan;
  await mapLimited(specs, fetchesMax, async (spec) => {
    const { container } = spec.task;
    const { image: name, imageContent, labels, platform } = container;
    const running = plan.images.get(spec.name);
    const loaded = running?.isNamedByHand && container.pullPolicy !== 'always' ? running.stored : undefined;
    const holder = items.find(({ services, isWritten }) => isWritten && services.includes(spec.name))?.node;
    const targets = holder && !loaded ? [holder] : nodes.filter((node) => obstacleTo(spec, node) === undefined);
    const manifest = imageContentOf(container);
    if (manifest !== undefined)
      await client.waitForCopies(
        timeoutMs,
        [manifest],
        targets.map(({ id }) => id),
      );
    // Fetch a loaded image under another name, because a digest under its own name would make it look as if it came from a registry.
    const names = loaded
      ? { image: transitName, imageContent: `${transitName}@${manifest}` }
      : { image: name, imageContent };
    const image = { ...names, labels, platform, registryAuth: registryAuthOf(run.context.io, name) };
    await Promise.all(targets.map((node) => runStep(run, node, { type: 'fetch', image })));
    if (loaded === undefined) return;
    await Promise.all(targets.map((node) => tagImage(run, node, loaded.id, withTag(name))));
    container.imageContent = '';
    delete labels[imageLabel];
  });
}

async function tagImage(
  { context }: Import,
  { id: nodeId, description: { hostname } }: Node,
  id: string,
  name: string,
): Promise<void> {
  const engine = await context.engine(nodeId);
  const existing = await ifFound(engine.json<{ Id: string }>('GET', `/images/${name}/json`));
  if (existing !== undefined && existing.Id !== id)
    throw new AppError(
      'conflict',
      `${hostname} has another image named ${name}; remove it with ${command('--node', hostname, 'rmi', name)}`,
    );
  const [repo, tag] = splitTag(name);
  await engine.json('POST', `/images/${id}/tag`, { query: { repo, tag } });
}
