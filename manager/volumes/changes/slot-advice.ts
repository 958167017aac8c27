import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isBindSource, normalizeSource } from '../../../proto/model/data/data-source.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';

/**
 * Says how to give each task of a service its own volume or directory in place of a mount. In a Compose file, a service refers to a volume
 * by a key, which cannot contain a template.
 */
export function slotAdvice(
  { name, labels, task }: ServiceSpec,
  { source, target }: { readonly source: string; readonly target: string },
): string {
  const mount = task.container.mounts.find((one) => normalizeSource(one.target) === normalizeSource(target));
  // Another name does not help if it leads to the same device, and a project directory or an external volume cannot be numbered.
  const isExternal = stackLabel in labels && mount?.type === 'VOLUME' && !(stackLabel in mount.volumeLabels);
  const needsNewVolume = isExternal || mount?.project !== undefined || mount?.volumeOptions['device'] !== undefined;
  const perSlot = `${needsNewVolume ? name : source}-{{.Task.Slot}}`;
  if (!(stackLabel in labels) || (isBindSource(source) && !needsNewVolume))
    return `use \`${perSlot}\` as the mount's source${needsNewVolume ? ', without driver options' : ''}`;
  const setting = `\`name: "${perSlot}"\` under the top-level \`volumes\` key`;
  return needsNewVolume ? `mount a new volume instead, and give it ${setting}` : `give the volume ${setting}`;
}
