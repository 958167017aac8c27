import { AppError } from '../../proto/rpc/error.ts';
import { shortDigest } from './digest.ts';
import type { Digest } from './digest.ts';
import { parseReference, taggedName, nameOf } from './reference.ts';
import type { StoreContext } from './store/context.ts';
import { localReference, requireImage } from './store/resolve.ts';
import { repositoryOf } from './tag.ts';
import type { Image, PruneOptions, Removed, RemoveOptions } from './types.ts';

/**
 * Docker's rules for `rmi`. A name is untagged, and the image is deleted with its last name; an ID deletes the image with all its
 * names. Running containers and child images always block deletion. Stopped containers and names in several repositories do unless
 * forced.
 */
export async function removeImage(parts: StoreContext, text: string, options: RemoveOptions): Promise<Removed[]> {
  const image = requireImage(parts, text);
  const removed: Removed[] = [];
  if (isIdStart(image.id, text)) {
    if (hasOneName(image)) {
      refuseConflict(parts, image, { ...options, namesCount: false });
      await untag(parts, namesOf(image), removed);
    }
    await deleteImage(parts, image.id, options, removed, false);
    return removed;
  }
  if (options.force !== true && hasOneName(image)) refuseUsedName(parts, image, text);
  await untag(parts, namesGoingWith(parts, image, text), removed);
  const left = parts.catalog.get(image.id);
  if (left !== undefined && namesOf(left).length === 0) await deleteImage(parts, image.id, options, removed, true);
  return removed;
}

/** Deletes what nothing uses: images without a tag, or with `all` every image without a container. */
export async function pruneImages(parts: StoreContext, options: PruneOptions): Promise<Removed[]> {
  const used = new Set(parts.roots.all().map(({ imageId }) => imageId));
  const removed: Removed[] = [];
  const isUnused = (image: Image): boolean =>
    !image.hidden &&
    (options.all === true || image.repoTags.length === 0) &&
    !used.has(image.id) &&
    options.accept?.(image) !== false;
  // Removing an image may make its parent removable.
  for (let before = -1; before < removed.length;) {
    before = removed.length;
    for (const image of parts.catalog.all().filter(isUnused)) {
      if (childrenOf(parts, image.id).length > 0) continue;
      await untag(parts, namesOf(image), removed);
      await deleteImage(parts, image.id, {}, removed, true);
    }
  }
  return removed;
}

function isIdStart(id: Digest, text: string): boolean {
  return id.startsWith(text) || id.startsWith(`sha256:${text}`);
}

function namesOf(image: Image): string[] {
  return [...image.repoTags, ...image.repoDigests];
}

/** At most one tag, and nothing in a second repository. */
function hasOneName(image: Image): boolean {
  return image.repoTags.length <= 1 && new Set(namesOf(image).map(repositoryOf)).size <= 1;
}

/** The name itself, and with a repository's last tag also its digests. */
function namesGoingWith(parts: StoreContext, image: Image, text: string): string[] {
  const reference = localReference(parts, parseReference(text));
  if (reference.digest !== '') return [`${nameOf(reference)}@${reference.digest}`];
  const tag = taggedName(reference);
  const sameRepository = (name: string): boolean => repositoryOf(name) === nameOf(reference);
  const isLast = !image.repoTags.some((name) => name !== tag && sameRepository(name));
  return isLast ? [tag, ...image.repoDigests.filter(sameRepository)] : [tag];
}

async function untag(parts: StoreContext, names: readonly string[], removed: Removed[]): Promise<void> {
  if (names.length === 0) return;
  await parts.catalog.unname(names);
  removed.push(...names.map((untagged) => ({ untagged })));
}

function containersOf(
  parts: StoreContext,
  id: Digest,
  isRunning: RemoveOptions['isRunning'],
): { running: string[]; stopped: string[] } {
  const ids = parts.roots.all().flatMap(({ imageId, containerId }) => (imageId === id ? [containerId] : []));
  const running = ids.filter((containerId) => isRunning?.(containerId) ?? parts.roots.isInUse(containerId));
  return { running, stopped: ids.filter((containerId) => !running.includes(containerId)) };
}

/** Build cache steps are not counted. */
function childrenOf(parts: StoreContext, id: Digest): Image[] {
  return parts.catalog.all().filter((child) => child.parent === id && !child.hidden);
}

function refuseUsedName(parts: StoreContext, image: Image, text: string): void {
  const { running, stopped } = containersOf(parts, image.id, undefined);
  const [container] = [...running, ...stopped];
  if (container === undefined) return;
  const reason = `container ${container.slice(0, 12)} is using its referenced image ${shortDigest(image.id)}`;
  throw new AppError('conflict', `conflict: unable to remove repository reference "${text}" (must force) - ${reason}`);
}

interface ConflictRules extends Pick<RemoveOptions, 'force' | 'isRunning'> {
  /** Whether the image's names block its removal. */
  readonly namesCount: boolean;
}

function refuseConflict(parts: StoreContext, image: Image, { force, namesCount, isRunning }: ConflictRules): void {
  const refuse = (hard: boolean, reason: string): AppError => {
    const way = hard ? 'cannot be forced' : 'must be forced';
    return new AppError('conflict', `conflict: unable to delete ${shortDigest(image.id)} (${way}) - ${reason}`);
  };
  const { running, stopped } = containersOf(parts, image.id, isRunning);
  if (childrenOf(parts, image.id).length > 0) throw refuse(true, 'image has dependent child images');
  if (running[0] !== undefined)
    throw refuse(true, `image is being used by running container ${running[0].slice(0, 12)}`);
  if (force === true) return;
  if (namesCount && namesOf(image).length > 0) throw refuse(false, 'image is referenced in multiple repositories');
  if (stopped[0] !== undefined)
    throw refuse(false, `image is being used by stopped container ${stopped[0].slice(0, 12)}`);
}

/** With `quiet`, a conflict keeps the image and is not an error, because the requested untagging has succeeded. */
async function deleteImage(
  parts: StoreContext,
  id: Digest,
  options: RemoveOptions,
  removed: Removed[],
  quiet: boolean,
): Promise<void> {
  const image = parts.catalog.get(id);
  if (image === undefined) return;
  try {
    refuseConflict(parts, image, { ...options, namesCount: true });
  } catch (error) {
    if (quiet) return;
    throw error;
  }
  await untag(parts, namesOf(image), removed);
  parts.catalog.remove(id);
  removed.push({ deleted: id });
  const left = new Set(parts.catalog.all().flatMap(({ layers }) => layers.map(({ chainId }) => chainId)));
  for (const { top } of parts.roots.all()) for (const { chainId } of parts.layers.stack(top)) left.add(chainId);
  removed.push(
    ...image.layers.flatMap(({ chainId }) => (left.has(chainId) ? [] : [{ deleted: chainId }])).toReversed(),
  );
  const parent = parts.catalog.get(image.parent);
  if (options.noPrune === true || parent === undefined || namesOf(parent).length > 0) return;
  await deleteImage(parts, parent.id, { noPrune: false }, removed, true);
}
