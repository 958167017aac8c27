/**
 * Keeps a service on its exact image while its tag is unchanged. `compose up` does that for every service with data, and any deploy does it
 * for a service that has the label `tallship.hold-image` or was imported.
 */
import { command } from '../../../../proto/base/text/command-line.ts';
import type { ServiceSpec } from '../../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { TaskSpec } from '../../../../proto/gen/tallship/v1/TaskSpec.ts';
import type { VolumeCopy } from '../../../../proto/gen/tallship/v1/VolumeCopy.ts';
import type { Service } from '../../../../proto/model/index.ts';
import { label, readLabel } from '../../../../proto/model/labels/table.ts';
import { allowsHold, hasData, isHeldByImport } from '../../../../proto/model/stacks/image-hold.ts';
import { nameInPreview } from '../../../../proto/model/stacks/preview-names.ts';
import { imageLabel, inStack } from '../../../../proto/model/stacks/stack.ts';
import { AppError } from '../../../../proto/rpc/error.ts';
import { note } from '../../../base/io.ts';
import type { Project } from '../../../compose/project.ts';
import type { Context } from '../../../context.ts';
import { withoutDigest } from '../../image/names.ts';
import { hasTagOf, isSameTag } from '../../service/failed-lookup.ts';
import type { ResolveFlags } from './resolve-image.ts';
import { newerImageCommand, type RepeatedFlags } from './newer-image-command.ts';

export interface HoldRequest {
  readonly project: Project;
  readonly flags: ResolveFlags & RepeatedFlags;
  /** The service as it is deployed, if it is. */
  readonly deployed: Service | undefined;
  readonly isBuilt: boolean;
  readonly listCopies: () => Promise<readonly VolumeCopy[]>;
}

export interface Hold {
  /** Whether the hold belongs to the service, and so lasts through every kind of deploy. Otherwise it is the default of `compose up`. */
  readonly isLasting: boolean;
  /** The image to keep. Absent if the service is new, if its tag has changed, or if the deploy asks for the newest images. */
  readonly kept?: Earlier;
}

/** What a service ran before this deploy. */
interface Earlier {
  readonly image: string;
  /** Absent if only the records of the service's volumes remain. */
  readonly task?: TaskSpec;
  /** The nodes that have those volumes. */
  readonly nodeIds: readonly string[];
  readonly isImported: boolean;
}

/**
 * Returns the service's hold, if it has one, and copies the mark of an import to `spec`. Throws if the file asks for a hold that cannot
 * work.
 */
export async function findHold(context: Context, spec: ServiceSpec, request: HoldRequest): Promise<Hold | undefined> {
  const { deployed, flags, isBuilt } = request;
  const { image } = spec.task.container;
  const asked = readLabel(spec.labels, label.holdImage);
  const obstacle = isBuilt ? 'build' : allowsHold(spec) ? undefined : 'this pull_policy';
  if (asked === true && obstacle !== undefined)
    throw new AppError('invalid', `service ${spec.name}: label ${label.holdImage.key} cannot be used with ${obstacle}`);
  if (asked === false || (asked === undefined && deployed === undefined && !hasData(spec))) return undefined;
  const earlier = await findEarlier(context, spec, request);
  const isImported = earlier?.isImported === true;
  if (isImported) spec.labels[label.holdImage.key] ??= 'imported';
  const isLasting = asked !== undefined || isImported;
  if (obstacle !== undefined || image.includes('@') || !(isLasting || (isComposeUp(flags) && hasData(spec))))
    return undefined;
  // An import stores an image in the cluster if its registry no longer serves it.
  const isExact = earlier?.image.includes('@') || (isLasting && Boolean(earlier?.task?.container.imageContent));
  const keeps = earlier && isExact && isSameTag(earlier.image, image) && flags.resolvePolicy !== 'always';
  return keeps ? { isLasting, kept: earlier } : { isLasting };
}

function isComposeUp({ resolvePolicy }: ResolveFlags): boolean {
  return resolvePolicy === 'pulled' || resolvePolicy === 'missing';
}

async function findEarlier(
  context: Context,
  spec: ServiceSpec,
  { project, deployed, listCopies }: HoldRequest,
): Promise<Earlier | undefined> {
  const { name } = spec;
  const service = deployed ?? (await findOriginal(context, project, spec));
  if (service !== undefined) {
    const { task } = service.spec;
    return { image: task.container.image, task, nodeIds: [], isImported: isHeldByImport(service.spec) };
  }
  // The records of a service's volumes outlive `stack rm` and `compose down`.
  const copies = (await listCopies()).filter(({ status, images }) => status !== 'stale' && name in images);
  const image = copies[0]?.images[name];
  if (image === undefined) return undefined;
  const isImported = copies.some(({ heldByImport }) => heldByImport?.names.includes(name));
  return { image, nodeIds: copies.map(({ nodeId }) => nodeId), isImported };
}

/**
 * The service of which a new preview gets a copy with the same tag. The copy starts with its image, which is the one that has written the
 * cloned data. A copy with another tag, such as its branch's, must follow that tag.
 */
async function findOriginal(
  context: Context,
  { name: stack, preview }: Project,
  { name, task }: ServiceSpec,
): Promise<Service | undefined> {
  if (preview === undefined) return undefined;
  const services = await (await context.control()).list('SERVICE', inStack(preview.original));
  return services.find(
    ({ spec }) =>
      nameInPreview(preview.original, stack, spec.name) === name && hasTagOf(spec.task.container, task.container.image),
  );
}

/**
 * Gives `spec` the image that it holds, and returns the plan's lines about that. Call this after `spec` has been pinned to the tag's current
 * digest. Returns undefined if the service holds nothing, and so keeps that digest.
 */
export async function applyHold(
  context: Context,
  spec: ServiceSpec,
  { isLasting, kept }: Hold,
  { project, flags, deployed }: HoldRequest,
): Promise<string[] | undefined> {
  const [tag = '', digest] = spec.task.container.image.split('@');
  if (kept === undefined || (digest === undefined && !isLasting)) return undefined;
  const isNewer = digest !== undefined && !kept.image.endsWith(`@${digest}`);
  // Only `compose up` takes a pulled image. Any container that a user runs from the tag pulls it too, which must not upgrade a database.
  if (isNewer && isComposeUp(flags)) {
    const tasks = deployed ? await (await context.control()).list('TASK', { serviceIds: [deployed.id] }) : [];
    if (await isPulled(context, tag, digest, [...kept.nodeIds, ...tasks.map(({ nodeId }) => nodeId)])) return undefined;
  }
  if (!isNewer && digest !== undefined && (!isLasting || withoutDigest(kept.image) === tag)) return [];
  keepImage(spec.task, kept);
  if (!isNewer) return [];
  if (!isLasting) {
    const until = command('compose', 'pull');
    note(
      context.io,
      `warning: a newer image of ${tag} exists; ${spec.name} has data, so it keeps its image until ${until}`,
    );
    return [];
  }
  const take = newerImageCommand(context, project, flags, spec.name);
  return [`  ! service ${spec.name}: keeps its image; a newer image of ${tag} exists, and ${take} takes it`];
}

function keepImage({ container, placement }: TaskSpec, { image, task }: Earlier): void {
  container.image = image;
  if (task === undefined) return;
  const id = task.container.labels[imageLabel];
  if (id !== undefined) container.labels[imageLabel] = id;
  container.imageContent = task.container.imageContent;
  if (container.platform === '' && task.container.platform === '') placement.platforms = task.placement.platforms;
}

/**
 * Whether `compose pull` has fetched this digest: the tag points to it on the connected node or on one of `nodeIds`. Tasks pull by digest,
 * which moves no tag.
 */
async function isPulled(context: Context, tag: string, digest: string, nodeIds: readonly string[]): Promise<boolean> {
  const hasDigest = async (nodeId: string | undefined): Promise<boolean> => {
    const image = await (await context.engine(nodeId)).json<{ RepoDigests: string[] }>('GET', `/images/${tag}/json`);
    return image.RepoDigests.some((one) => one.endsWith(`@${digest}`));
  };
  const asked = new Set([undefined, ...nodeIds.filter(Boolean)]);
  return (await Promise.all([...asked].map((nodeId) => hasDigest(nodeId).catch(() => false)))).includes(true);
}
