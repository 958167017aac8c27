import { hash } from 'node:crypto';
import type { ContainerSpec } from '../../../../proto/gen/tallship/v1/ContainerSpec.ts';
import type { Platform } from '../../../../proto/gen/tallship/v1/Platform.ts';
import type { ServiceSpec } from '../../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { TaskSpec } from '../../../../proto/gen/tallship/v1/TaskSpec.ts';
import type { VolumeCopy } from '../../../../proto/gen/tallship/v1/VolumeCopy.ts';
import { imageContentOf } from '../../../../proto/model/images/content.ts';
import { architectureOf, type Service } from '../../../../proto/model/index.ts';
import { label } from '../../../../proto/model/labels/table.ts';
import { registryOf } from '../../../../proto/model/images/registry.ts';
import { repositoryOf } from '../../../../proto/model/rights/image-rights.ts';
import { AppError, toAppError } from '../../../../proto/rpc/error.ts';
import { buildOrder, type ServiceBuild } from '../../../compose/build-order.ts';
import { buildInputsLabel, imageLabel } from '../../../../proto/model/stacks/stack.ts';
import type { Project } from '../../../compose/project.ts';
import type { ContentClient } from '../../../content/client.ts';
import type { Context } from '../../../context.ts';
import { ifFound } from '../../../base/if-found.ts';
import { note, printMessage } from '../../../base/io.ts';
import { buildImage } from '../../image/build-image.ts';
import { withoutDigest, withTag } from '../../image/names.ts';
import { pushImage } from '../../image/transfer.ts';
import { allLookups } from '../../service/failed-lookup.ts';
import { pinTask, queryImage, type PinFlags } from '../../service/pin-image.ts';
import { isMixed, nodePlatforms } from '../../service/platforms.ts';
import { listVolumeCopies } from '../../volume/cluster.ts';
import { checkUpgrade } from './data-image-upgrade.ts';
import { applyHold, findHold, type Hold } from './held-image.ts';
import type { RepeatedFlags } from './newer-image-command.ts';
import { platformLines } from './platform-plan.ts';
import { keepDeployedImage, type ResolveFlags } from './resolve-image.ts';

export interface ImageFlags extends PinFlags, ResolveFlags, RepeatedFlags {
  readonly build: boolean;
  readonly dryRun?: boolean;
  /**
   * Whether an image from `compose build --build-arg` is used as it is, because rebuilding it from the Compose file would drop those
   * arguments.
   */
  readonly keepsBuildArgs?: boolean;
  readonly quietBuild?: boolean;
  /** The placeholders for the variables that the credential cannot read. */
  readonly placeholders?: readonly string[];
}

/**
 * The label that marks an image built by `compose build --build-arg`. Its value is the image's name, which tells the image apart from
 * derived images that inherit the label.
 */
export const buildArgsLabel = label.builtWithArgs.key;

export interface ImageRequest {
  readonly project: Project;
  readonly services: readonly ServiceSpec[];
  readonly deployed: Promise<readonly Service[]>;
  /** The client for the cluster's content store. Undefined if the managers are too old to store images. */
  readonly client: ContentClient | undefined;
  readonly pushesShortNames: boolean;
  readonly flags: ImageFlags;
}

/** A built image that a service will use: either an image that no registry has, or the already deployed image in a registry. */
interface LocalImage {
  /** The image's reference with its digest. It is set only if the image is in a registry. */
  readonly reference?: string;
  readonly id: string;
  /** The digest of the image's manifest in the content store. It is empty if the cluster does not store the image. */
  readonly digest: string;
  readonly platforms: TaskSpec['placement']['platforms'];
}

/** The images of this deploy: their IDs by name, the digests of their inputs by ID, and the digests of the pushed ones by tag. */
interface Built {
  readonly imageIds: Map<string, string>;
  readonly inputs: Map<string, string>;
  readonly pushed: Map<string, string | undefined>;
}

const notBuiltYet: LocalImage = { id: '', digest: '', platforms: [] };

/** Builds the project's images, and pins every service to an exact image in a registry or in the cluster. Returns lines for the plan. */
export async function prepareImages(context: Context, request: ImageRequest): Promise<string[]> {
  const { project, services, client, flags } = request;
  const listing = client?.nodes ?? context.control().then((control) => control.list('NODE'));
  // List the nodes during the registry lookups to save a round trip. If the list fails, its error is thrown after the lookups have ended.
  Promise.resolve(listing).catch(() => undefined);
  const upgrades = await pinImages(context, request);
  const [nodes, stored] = await Promise.all([listing, request.deployed]);
  const builds = flags.build ? buildOrder(project) : [];
  const lines = services.flatMap((spec) => {
    const { container, placement } = spec.task;
    const build = builds.find(({ tags }) => tags.map(withTag).includes(withTag(withoutDigest(container.image))));
    // A dry run has no image to inspect, and the lookup of a pushed image may have failed or been turned off.
    if (build && container.platform === '' && isMixed(nodes) && (flags.dryRun || placement.platforms.length === 0))
      placement.platforms = expectedPlatforms(client, build);
    const deployed = stored.find((one) => one.spec.name === spec.name)?.spec;
    const followsBuilder = build !== undefined && (build.platform === undefined || (build.platforms ?? []).length > 1);
    return platformLines({ spec, deployed, followsBuilder }, nodes);
  });
  return [...upgrades, ...lines];
}

function builderArchitecture(client: ContentClient | undefined): string | undefined {
  return client?.nodes.find(({ id }) => id === client.host.nodeId)?.description.platform.architecture;
}

/** The platform to ask the builder for, or undefined for the builder's own. */
function targetOf(client: ContentClient | undefined, { platform, platforms }: ServiceBuild): string | undefined {
  return platforms?.find((one) => one.split('/')[1] === builderArchitecture(client)) ?? platform;
}

function expectedPlatforms(client: ContentClient | undefined, build: ServiceBuild): Platform[] {
  const parts = targetOf(client, build)?.split('/');
  const name = parts?.find((part) => part !== 'linux') ?? builderArchitecture(client);
  return name === undefined ? [] : nodePlatforms([{ os: 'linux', architecture: architectureOf(name) }]);
}

/** Returns the plan's lines about image upgrades. */
async function pinImages(context: Context, request: ImageRequest): Promise<string[]> {
  const { project, services, flags } = request;
  const local = new Map<string, LocalImage | undefined>();
  const built: Built = { imageIds: new Map(), inputs: new Map(), pushed: new Map() };
  for (const build of buildOrder(project)) {
    const keptId = flags.keepsBuildArgs && !flags.dryRun ? await findBuiltWithArgs(context, build) : undefined;
    const image = await (keptId !== undefined || (flags.build && !flags.dryRun)
      ? buildAndPublish(context, request, build, built, keptId)
      : findBuilt(context, request, build));
    for (const tag of build.tags) local.set(withTag(tag), image);
  }
  const pin = async (spec: ServiceSpec, hold: Hold | undefined): Promise<void> => {
    const { container, placement } = spec.task;
    const name = withTag(container.image);
    const image = local.get(name);
    // Clear the pull policy of a built image, because it could keep nodes from pulling what was just pushed.
    if (local.has(name)) container.pullPolicy = '';
    if (image === undefined)
      return pinToRegistry(context, request, spec, built, { isBuilt: local.has(name) && flags.build, hold });
    if (image.reference?.startsWith(`${container.image}@`)) container.image = image.reference;
    if (image.id !== '') container.labels[imageLabel] = image.id;
    if (image.digest !== '') container.imageContent = `${container.image}@${image.digest}`;
    if (container.platform === '') placement.platforms = image.platforms;
  };
  let copies: Promise<VolumeCopy[]> | undefined;
  const listCopies = (): Promise<VolumeCopy[]> => (copies ??= context.control().then(listVolumeCopies));
  const prepare = async (spec: ServiceSpec): Promise<string[]> => {
    const { container } = spec.task;
    const name = container.image;
    const deployed = (await request.deployed).find((one) => one.spec.name === spec.name);
    const holdRequest = { project, flags, deployed, isBuilt: local.has(withTag(name)), listCopies };
    const hold = await findHold(context, spec, holdRequest);
    if (hasPlaceholder(name, flags)) {
      note(context.io, `note: the image of service ${spec.name} has a placeholder, so the plan does not check it`);
      return [];
    }
    await pin(spec, hold);
    const inputs = built.inputs.get(built.imageIds.get(name) ?? '');
    // Set the build inputs label only if the image changes, because a new label on the deployed image would restart its tasks. Otherwise
    // the planner keeps the deployed label.
    if (inputs !== undefined && (!deployed || markOf('', container) !== markOf('', deployed.spec.task.container)))
      container.labels[buildInputsLabel] = markOf(inputs, container);
    if (holdRequest.isBuilt || name.includes('@')) return [];
    const heldLines = hold && (await applyHold(context, spec, hold, holdRequest));
    return heldLines ?? checkUpgrade(spec, deployed, listCopies);
  };
  return (await allLookups(services.map(prepare), flags.noLookupFlag)).flat();
}

/** Whether an image's name depends on a value that the credential cannot read, so that no registry knows the name. */
export function hasPlaceholder(image: string, { placeholders = [] }: Pick<ImageFlags, 'placeholders'>): boolean {
  return placeholders.some((one) => image.includes(one));
}

/** Pins a service to an image in a registry. `isBuilt` says that the deploy builds the image, or would if it were not a dry run. */
async function pinToRegistry(
  context: Context,
  { deployed, flags }: ImageRequest,
  spec: ServiceSpec,
  { pushed }: Built,
  { isBuilt, hold }: { readonly isBuilt: boolean; readonly hold: Hold | undefined },
): Promise<void> {
  const { container } = spec.task;
  const wasPushed = pushed.has(withTag(container.image));
  if (!wasPushed && (await keepDeployedImage(spec, deployed, flags))) return;
  // Take the digest from the push, because the tag may already point to someone else's image, and the registry may fail a lookup.
  const digest = pushed.get(withTag(container.image));
  if (digest !== undefined) container.image += `@${digest}`;
  // A dry run does not need the tag of an image that the deploy would build, and `--pull missing` accepts whichever image a node has.
  const isOptional = isBuilt || flags.resolvePolicy === 'missing';
  const before = (await deployed).find((one) => one.spec.name === spec.name)?.spec.task;
  await pinTask(context, spec.task, flags, {
    service: spec.name,
    deployed: before?.container,
    deployedPlatforms: before?.placement.platforms,
    isRequired: wasPushed || (isOptional ? false : undefined),
    isBuilt,
    needsDigest: hold?.isLasting,
    keepsImage: hold?.isLasting && hold.kept !== undefined,
  });
}

/**
 * The value of `buildInputsLabel`: a hash of the build's inputs and of the image, so that it stops matching once `service update` sets
 * another image.
 */
function markOf(inputs: string, { image, labels }: ContainerSpec): string {
  return hash('sha256', [inputs, image, labels[imageLabel]].join('\n'));
}

/** The deployed image, if it was built from the same inputs as the new image `id`, and can still be fetched. */
async function findEquivalent(
  context: Context,
  request: ImageRequest,
  build: ServiceBuild,
  { id, inputs }: { readonly id: string; readonly inputs: string },
): Promise<LocalImage | undefined> {
  const { image, tags } = build;
  const task = (await request.deployed)
    .map(({ spec }) => spec.task)
    .find(
      ({ container: one }) => one.image.split('@')[0] === image && one.labels[buildInputsLabel] === markOf(inputs, one),
    );
  if (task === undefined || task.container.labels[imageLabel] === id) return undefined;
  const kept = imageOf(task);
  const pushed = tags.filter((tag) => isPushed(request, build, tag));
  if (pushed.length === 0) return kept.digest !== '' && (await request.client?.has(kept.digest)) ? kept : undefined;
  // The deployed image can be kept without a push if every tag to be pushed already has the deployed digest in its registry.
  const isCurrent = async (tag: string): Promise<boolean> => {
    const found = await queryImage<{ Descriptor: { digest: string } }>(context, tag).catch(() => undefined);
    return task.container.image === `${image}@${found?.Descriptor.digest}`;
  };
  return (await Promise.all(pushed.map(isCurrent))).every(Boolean)
    ? { ...kept, reference: task.container.image }
    : undefined;
}

function imageOf({ container, placement }: TaskSpec): LocalImage {
  return {
    id: container.labels[imageLabel] ?? '',
    digest: imageContentOf(container) ?? '',
    platforms: placement.platforms,
  };
}

/** Builds an image, and pushes it to its registry or stores it in the cluster. Returns undefined if the image was pushed. */
async function buildAndPublish(
  context: Context,
  request: ImageRequest,
  build: ServiceBuild,
  built: Built,
  keptId: string | undefined,
): Promise<LocalImage | undefined> {
  const { client } = request;
  const kept = `using ${build.image} as built with --build-arg; --build builds it from the file`;
  printMessage(context.io, keptId === undefined ? `building ${build.image}` : kept);
  const platform = targetOf(client, build);
  const id =
    keptId ??
    (await buildImage(
      context,
      { ...build, ...(platform === undefined ? {} : { platform }) },
      { ...built, forCluster: true, stack: request.project.name, quiet: request.flags.quietBuild === true },
    ));
  built.imageIds.set(build.image, id);
  const inputs = built.inputs.get(id);
  const equivalent = inputs === undefined ? undefined : await findEquivalent(context, request, build, { id, inputs });
  if (equivalent !== undefined) return equivalent;
  let isInRegistry = false;
  for (const tag of build.tags.filter((one) => isPushed(request, build, one))) {
    try {
      built.pushed.set(withTag(tag), await pushImage(context, withTag(tag)));
      isInRegistry ||= tag === build.image;
    } catch (error) {
      if (context.io.signal.aborted) throw error;
      note(context.io, `warning: ${tag} was not pushed: ${toAppError(error).message}`);
    }
  }
  if (isInRegistry) {
    await checkPushed(context, build.image, id, built.pushed.get(withTag(build.image)));
    return undefined;
  }
  if (client !== undefined) return storeImage(context, request, { id });
  if ((await (await context.control()).list('NODE')).length === 1) return { ...notBuiltYet, id };
  throw new AppError('failedPrecondition', `image ${build.image} needs a registry until the managers are upgraded`);
}

/** Throws if a push sent another image than `id`. A push names a tag, which another build on the same node can move in the meantime. */
async function checkPushed(context: Context, image: string, id: string, digest: string | undefined): Promise<void> {
  if (digest === undefined) return;
  const engine = await context.engine();
  const sent = await ifFound(engine.json<{ Id: string }>('GET', `/images/${repositoryOf(image)}@${digest}/json`));
  if (sent !== undefined && sent.Id !== id)
    throw new AppError('conflict', `another build took the tag ${image} before it was pushed; deploy again`);
}

async function findBuiltWithArgs(context: Context, { image }: ServiceBuild): Promise<string | undefined> {
  const engine = await context.engine();
  const found = await ifFound(
    engine.json<{ Id: string; Config?: { Labels?: Record<string, string> } }>('GET', `/images/${image}/json`),
  );
  return found?.Config?.Labels?.[buildArgsLabel] === image ? found.Id : undefined;
}

/**
 * Whether a built tag is pushed to a registry. A name without a registry is pushed only if the agent has a configured default registry,
 * because nothing is published to Docker Hub implicitly.
 */
function isPushed({ pushesShortNames }: ImageRequest, { image, hasDefaultName }: ServiceBuild, tag: string): boolean {
  return registryOf(tag) !== '' || (pushesShortNames && !(hasDefaultName === true && tag === image));
}

/**
 * Finds the image for a service whose build is skipped: the deployed image, or one that the user has built. Returns undefined if the image
 * is to be pulled from a registry.
 */
async function findBuilt(
  context: Context,
  request: ImageRequest,
  build: ServiceBuild,
): Promise<LocalImage | undefined> {
  const deployed = (await request.deployed)
    .map(({ spec }) => spec.task)
    .find(({ container }) => container.image === build.image && imageLabel in container.labels);
  if (deployed !== undefined) return imageOf(deployed);
  if (isPushed(request, build, build.image)) return undefined;
  if (request.flags.build) return notBuiltYet;
  try {
    return await storeImage(context, request, { name: build.image });
  } catch (error) {
    if (toAppError(error).code !== 'notFound') throw error;
    if (build.hasDefaultName !== true) return undefined;
    throw new AppError('notFound', `image ${build.image} has not been built; deploy without --no-build`, error);
  }
}

/**
 * Stores a local image in the cluster's content store. A name is resolved to an ID first, because it may move to another image at any time.
 */
async function storeImage(
  context: Context,
  { client, flags }: ImageRequest,
  image: { id: string } | { name: string },
): Promise<LocalImage> {
  const engine = await context.engine();
  const path = `/images/${'id' in image ? image.id : image.name}/json`;
  const finding = engine.json<{ Id: string; Os: string; Architecture: string }>('GET', path);
  const add = async (): Promise<string> =>
    flags.dryRun || client === undefined ? '' : client.addImage('id' in image ? image.id : (await finding).Id);
  const [found, digest] = await Promise.all([finding, add()]);
  return { id: found.Id, digest, platforms: nodePlatforms([{ os: found.Os, architecture: found.Architecture }]) };
}
