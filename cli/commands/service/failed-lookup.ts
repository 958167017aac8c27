/** Decides whether a command may go on after a registry did not say which image a tag points to. */
import { timeoutSignal } from '../../../proto/base/clock.ts';
import { mapLimited } from '../../../proto/base/map-limited.ts';
import type { ContainerSpec } from '../../../proto/gen/tallship/v1/ContainerSpec.ts';
import type { Platform } from '../../../proto/gen/tallship/v1/Platform.ts';
import { familiarName, registryOf } from '../../../proto/model/images/registry.ts';
import { repositoryOf } from '../../../proto/model/rights/image-rights.ts';
import { imageLabel } from '../../../proto/model/stacks/stack.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import type { Context } from '../../context.ts';
import { withoutDigest, withTag } from '../image/names.ts';

/** A tag that could not be looked up. The keys are those of `unresolvedImages` in a deploy's JSON report. */
export interface UnresolvedImage {
  readonly service: string;
  readonly image: string;
  /** The image that the service keeps, or null if the service is not deployed. */
  readonly keptImage: string | null;
  readonly error: string;
}

/** The failure of a command that could not look up the tags of images that come from a registry. */
export class LookupError extends AppError {
  readonly images: readonly UnresolvedImage[];
  /** Whether the registry has answered that it has none of the tags. */
  readonly isAbsent: boolean;
  /** Whether a tag is new to its service and no node is known to have it, so that going on without a lookup cannot help. */
  readonly isNowhere: boolean;

  constructor(
    images: readonly UnresolvedImage[],
    { isAbsent, isNowhere }: Pick<LookupError, 'isAbsent' | 'isNowhere'>,
    noLookupFlag = '--no-resolve-image',
  ) {
    const reasons = new Set(images.map(({ error }) => error));
    const kept = images.flatMap(({ service, keptImage }) => (keptImage === null ? [] : service));
    const effect = kept.length === 0 ? 'the image was not deployed' : `the old image stays in ${kept.join(', ')}`;
    const remedy = isAbsent ? 'correct the tag or push the image' : 'try again';
    const advice = isNowhere ? remedy : `${remedy}, or use ${noLookupFlag} to go on without a lookup`;
    super('failedPrecondition', [...reasons, effect, advice].join('; '));
    this.images = images;
    this.isAbsent = isAbsent;
    this.isNowhere = isNowhere;
  }
}

/** Like `Promise.all`, but waits for every promise, and throws all failed lookups as one `LookupError`. */
export async function allLookups<T>(promises: readonly Promise<T>[], noLookupFlag: string | undefined): Promise<T[]> {
  const results = await Promise.allSettled(promises);
  const errors = results.flatMap((result) => {
    if (result.status === 'fulfilled') return [];
    if (result.reason instanceof LookupError) return result.reason;
    throw result.reason;
  });
  const images = errors.flatMap((error) => error.images);
  const isAbsent = errors.every((error) => error.isAbsent);
  const isNowhere = errors.some((error) => error.isNowhere);
  if (images.length > 0) throw new LookupError(images, { isAbsent, isNowhere }, noLookupFlag);
  return Promise.all(promises);
}

const nodesAtOnce = 16;
const answerMsMax = 5000;

const tagOf = (image: string): string => withTag(familiarName(withoutDigest(image)));

export function isSameTag(a: string, b: string): boolean {
  return tagOf(a) === tagOf(b);
}

/** Whether a container has the tag of `image`, with or without a digest. */
export function hasTagOf(container: ContainerSpec | undefined, image: string): boolean {
  return container !== undefined && isSameTag(container.image, image);
}

export function isSameRepository(a: string, b: string): boolean {
  return repositoryOf(familiarName(a)) === repositoryOf(familiarName(b));
}

/** Whether a container runs an image by its digest in the repository of `image`, under any tag. */
export function isPinnedToRepository(container: ContainerSpec | undefined, image: string): boolean {
  return container !== undefined && container.image.includes('@') && isSameRepository(container.image, image);
}

/**
 * Whether the cluster has `image` from a registry, so that going on without a lookup could leave an outdated image running. `deployed` is
 * the service's current container. It is false for an image that was built or loaded on a node. It is also false for an image that is new
 * to the cluster, because a task then either pulls the current image or fails.
 */
export async function cameFromRegistry(
  context: Context,
  image: string,
  deployed: ContainerSpec | undefined,
  findCopies: () => Promise<NodeCopies>,
): Promise<boolean> {
  const isPinned = (container: ContainerSpec): boolean => hasTagOf(container, image) && container.image.includes('@');
  if (deployed !== undefined && isPinned(deployed)) return true;
  const { copies } = await findCopies();
  if (copies.length > 0) return copies.flat().some((name) => isSameRepository(name, image));
  if (isPinnedToRepository(deployed, image)) return true;
  // No node shows a copy of its own, so the registry in the name is the only possible source of a deployed image that was not built.
  if (deployed !== undefined && hasTagOf(deployed, image) && registryOf(image) !== '')
    return !(imageLabel in deployed.labels);
  return (await (await context.control()).list('SERVICE')).some(({ spec }) => isPinned(spec.task.container));
}

export interface NodeCopies {
  /** Whether every node has answered, and all have the same image under the name. */
  readonly isEverywhere: boolean;
  /** The image's `RepoDigests` on each node that has the image and answers in time. */
  readonly copies: readonly string[][];
  /** The platform of each of those copies. */
  readonly platforms: readonly Platform[];
  /** Whether every node has answered. */
  readonly isComplete: boolean;
  /** The nodes that are down, or did not answer through a manager. */
  readonly silentIds: readonly string[];
}

interface ImageInspect {
  readonly Id: string;
  readonly RepoDigests?: string[] | null;
  readonly Os: string;
  readonly Architecture: string;
}

/** Says which nodes have an image that its registry lacks, and what follows for the tasks. */
export function describeAbsent({ copies, isComplete }: NodeCopies): string {
  const lacks = 'the registry does not have this image';
  if (copies.length > 0) return `${lacks}, so only the nodes that have their own copy can run it`;
  const outlook = isComplete
    ? 'no node has it, so its tasks cannot start'
    : 'no node that answered has it, so its tasks may not start';
  return `${lacks}, and ${outlook}; correct the name, or push or load the image`;
}

export const nodesResolve = 'each node resolves the tag itself';

/** Says what follows for the tasks if the registry refuses to show an image. */
export function describeRefused({ copies, isComplete }: NodeCopies): string {
  if (copies.length > 0) return nodesResolve;
  const lacks = isComplete ? 'no node has this image' : 'no node that answered has this image';
  return `${lacks}, so its tasks cannot start unless a node has its own login; correct the name, or log in with \`tsctl login\``;
}

export async function copiesOnNodes(context: Context, image: string): Promise<NodeCopies> {
  const nodes = await (await context.control()).list('NODE');
  const signal = timeoutSignal(context.io.clock, answerMsMax);
  const ask = async (nodeId: string | undefined): Promise<ImageInspect[]> => {
    signal.throwIfAborted();
    const engine = await context.engine(nodeId);
    return [await engine.json<ImageInspect>('GET', `/images/${image}/json`, { signal })];
  };
  // The only node of a cluster is the connected one, which needs no tunnel.
  const others = nodes.length === 1 ? [] : nodes.filter(({ status }) => status.state === 'READY').map(({ id }) => id);
  const silent: (string | undefined)[] = nodes.flatMap(({ id }) =>
    nodes.length === 1 || others.includes(id) ? [] : id,
  );
  const askOrSkip = (nodeId: string | undefined): Promise<ImageInspect[]> =>
    ask(nodeId).catch((error: unknown) => {
      if (toAppError(error).code !== 'notFound') silent.push(nodeId);
      return [];
    });
  const found = (await mapLimited([context.node, ...others], nodesAtOnce, askOrSkip)).flat();
  context.io.signal.throwIfAborted();
  return {
    copies: found.map(({ RepoDigests }) => RepoDigests ?? []),
    platforms: found.map(({ Os, Architecture }) => ({ os: Os, architecture: Architecture })),
    isEverywhere:
      silent.length === 0 && found.length === others.length + 1 && found.every(({ Id }) => Id === found[0]?.Id),
    isComplete: silent.length === 0,
    silentIds: silent.filter((id) => id !== undefined),
  };
}
