import type { Command } from 'commander';
import type { ContainerSpec } from '../../../proto/gen/tallship/v1/ContainerSpec.ts';
import type { Platform } from '../../../proto/gen/tallship/v1/Platform.ts';
import type { TaskSpec } from '../../../proto/gen/tallship/v1/TaskSpec.ts';
import { dockerHub, isLocallyNamed, registryOf } from '../../../proto/model/images/registry.ts';
import { toAppError } from '../../../proto/rpc/error.ts';
import type { Context } from '../../context.ts';
import { note } from '../../base/io.ts';
import { authHeader } from '../image/credentials.ts';
import {
  cameFromRegistry,
  copiesOnNodes,
  describeAbsent,
  describeRefused,
  hasTagOf,
  isPinnedToRepository,
  isSameRepository,
  LookupError,
  nodesResolve,
  type NodeCopies,
} from './failed-lookup.ts';
import { nodePlatforms, platformsOfCopies } from './platforms.ts';

export interface PinFlags {
  readonly resolveImage: boolean;
  /** The flag with which the command does without a lookup, if it is not `--no-resolve-image`. */
  readonly noLookupFlag?: string;
}

/** The service for which an image is looked up. */
export interface LookupSubject {
  readonly service: string;
  /** The service's current container, if the service is deployed. */
  readonly deployed?: ContainerSpec | undefined;
  readonly deployedPlatforms?: readonly Platform[] | undefined;
  /** Whether a failed lookup fails the command. By default it does if the image came from a registry. */
  readonly isRequired?: boolean | undefined;
  /** Whether the deploy builds the image, so that no registry or node needs to have it yet. */
  readonly isBuilt?: boolean;
  /** Whether the service holds its image, which takes a digest whatever the pull policy is. */
  readonly needsDigest?: boolean | undefined;
  /** Whether the service keeps an earlier image in any case, so that the lookup only tells whether a newer one exists. */
  readonly keepsImage?: boolean | undefined;
}

export function withPinFlag(command: Command): Command {
  // State the default, because commander sets none for a command that also has `--resolve-image`.
  return command.option('--no-resolve-image', 'do not query the registry for the image digest and platforms', true);
}

export interface ResolvedImage {
  /** The reference, with its digest if the registry gave one. */
  readonly image: string;
  /** The platforms that the image supports, or an empty list if they are unknown. */
  readonly platforms: Platform[];
}

interface DistributionInspect {
  readonly Descriptor: { readonly digest: string };
  readonly Platforms?: readonly Platform[];
}

/**
 * Looks up the digest that a tag has now, so that all nodes run the same image and a pushed tag counts as a change to the service.
 * If the lookup fails, it throws `LookupError` for an image that came from a registry. For any other image, it warns and leaves the
 * reference as it is.
 */
export async function resolveImage(
  context: Context,
  image: string,
  flags: PinFlags,
  subject: LookupSubject,
): Promise<ResolvedImage> {
  if (!flags.resolveImage || image === '') return { image, platforms: [] };
  if (!(await isLocalImage(context, image))) return await queryRegistry(context, image, flags, subject);
  await warnOfLocalImage(context, image);
  return resolveOnNodes(context, image, subject);
}

async function resolveOnNodes(
  context: Context,
  image: string,
  { deployedPlatforms }: LookupSubject,
): Promise<ResolvedImage> {
  return { image, platforms: await platformsOfCopies(context, () => copiesOnNodes(context, image), deployedPlatforms) };
}

/** The local-only images that each command has already checked, so that an image that several services share gets one warning. */
const warnedImages = new WeakMap<Context, Set<string>>();

async function warnOfLocalImage(context: Context, image: string): Promise<void> {
  const warned = warnedImages.get(context) ?? new Set<string>();
  if (warned.has(image)) return;
  warnedImages.set(context, warned.add(image));
  if ((await copiesOnNodes(context, image)).isEverywhere) return;
  const info = await (await context.engine()).json<{ Name: string }>('GET', '/info').catch(() => undefined);
  note(
    context.io,
    `warning: image ${image} was built, loaded or tagged on ${info?.Name ?? 'the connected node'}, so other nodes cannot pull it; push it to a registry, or run \`tsctl image load\` on each node`,
  );
}

/** Asks the image's registry through the connected node. */
export async function queryImage<Answer>(context: Context, image: string, query = ''): Promise<Answer> {
  const headers = authHeader(context.io, image);
  // Name Docker Hub by its API host. The Engine API reads a `docker.io/` prefix as the agent's default registry, but nodes pull such a name
  // from Docker Hub.
  const name = registryOf(image) === dockerHub.name ? image.replace(/^[^/]+/, dockerHub.apiHost) : image;
  return (await context.engine()).json<Answer>('GET', `/distribution/${name}/json${query}`, { headers });
}

async function queryRegistry(
  context: Context,
  image: string,
  { noLookupFlag }: PinFlags,
  { service, deployed, deployedPlatforms, isRequired, isBuilt = false, keepsImage = false }: LookupSubject,
): Promise<ResolvedImage> {
  const isPinned = image.includes('@');
  // Have the agent wait out an outage only for a registry that is known to serve the image, so that a loaded image deploys without delay.
  const waits = !isPinned && !keepsImage && (isRequired ?? isPinnedToRepository(deployed, image));
  try {
    const found = await queryImage<DistributionInspect>(context, image, waits ? '?required=1' : '');
    return {
      image: isPinned ? image : `${image}@${found.Descriptor.digest}`,
      platforms: nodePlatforms(found.Platforms ?? []),
    };
  } catch (error) {
    if (context.io.signal.aborted) throw error;
    const { code, message } = toAppError(error);
    if (keepsImage) {
      note(context.io, `warning: ${message}; ${service} keeps its image, and a newer one may exist`);
      return { image, platforms: [] };
    }
    const unresolved = { service, image, keptImage: deployed?.image ?? null, error: message };
    const isAbsent = code === 'notFound';
    // Many registries answer a mistyped repository with a refusal, so as not to reveal which private repositories exist.
    const isRefused = code === 'forbidden' || code === 'unauthenticated';
    let asked: Promise<NodeCopies> | undefined;
    const findCopies = (): Promise<NodeCopies> => (asked ??= copiesOnNodes(context, image));
    // A digest needs no lookup, but a new one that no node can pull deserves the warning below.
    if (isPinned) {
      const isDoubtful = (isAbsent || isRefused) && deployed?.image !== image;
      if (!isDoubtful || (await findCopies()).copies.length > 0) return { image, platforms: [] };
    } else if (isRequired ?? (await cameFromRegistry(context, image, deployed, findCopies))) {
      // Without a lookup, a service whose tag is unchanged keeps its deployed image.
      const isNowhere = !hasTagOf(deployed, image) && (await findCopies()).copies.length === 0;
      throw new LookupError([unresolved], { isAbsent, isNowhere }, noLookupFlag);
    }
    const describe = isAbsent ? describeAbsent : describeRefused;
    const effect = (isAbsent || isRefused) && !isBuilt ? describe(await findCopies()) : nodesResolve;
    note(context.io, `warning: ${message}; ${effect}`);
    const platforms = isBuilt ? [] : await platformsOfCopies(context, findCopies, deployedPlatforms);
    // A pulled copy shows only one of the platforms that the registry may have.
    const isLoaded =
      platforms.length > 0 && !(await findCopies()).copies.flat().some((one) => isSameRepository(one, image));
    return { image, platforms: isLoaded ? platforms : [] };
  }
}

async function isLocalImage(context: Context, image: string): Promise<boolean> {
  if (registryOf(image) !== '' || image.includes('@')) return false;
  try {
    const stored = await (await context.engine()).json<{ RepoDigests: string[] }>('GET', `/images/${image}/json`);
    return isLocallyNamed(image, stored.RepoDigests);
  } catch {
    return false;
  }
}

/** Sets a task's image, and restricts the task's placement to the image's platforms unless the task names a platform itself. */
export function applyResolvedImage({ container, placement }: TaskSpec, { image, platforms }: ResolvedImage): void {
  container.image = image;
  if (container.platform === '') placement.platforms = platforms;
}

/** Pins a task's image to the digest that its tag has now, as far as the pull policy allows. The spec is changed in place. */
export async function pinTask(
  context: Context,
  task: TaskSpec,
  flags: PinFlags,
  subject: LookupSubject,
): Promise<void> {
  const { image, pullPolicy } = task.container;
  if (!flags.resolveImage || pullPolicy === 'build') return;
  if (pullPolicy === 'never') return applyResolvedImage(task, await resolveOnNodes(context, image, subject));
  // Keep the tag without a digest for the pull policies `missing` and `refresh`, under which each node decides when to follow the tag.
  const keepsTag = !subject.needsDigest && (pullPolicy === 'missing' || pullPolicy === 'refresh');
  const lookUp = pullPolicy === 'always' || subject.keepsImage ? queryRegistry : resolveImage;
  const resolved = await lookUp(context, image, flags, keepsTag ? { ...subject, isRequired: false } : subject);
  applyResolvedImage(task, keepsTag ? { ...resolved, image } : resolved);
}
