/** Which services keep their image when their tag moves. `cli/commands/stack/deploy/held-image.ts` applies the hold to a deploy. */
import type { ServiceSpec } from '../../gen/tallship/v1/ServiceSpec.ts';
import { writableMountsOf } from '../data/data-mounts.ts';
import { processOf, serverOf } from '../data/database-servers.ts';
import { optionsOf, ownerOfSlot } from '../index.ts';
import { label, readLabel } from '../labels/table.ts';

/** Whether a service writes data, which a newer image may convert irreversibly. */
export function hasData(spec: ServiceSpec): boolean {
  const owner = ownerOfSlot({ id: '', spec }, 1);
  if (optionsOf(owner).disposable) return false;
  return (
    writableMountsOf(owner).some(({ access }) => access !== 'shared') ||
    spec.task.container.mounts.some(({ type, source }) => type === 'VOLUME' && source === '') ||
    // A database image declares a `VOLUME`, so the service has data without a mount.
    serverOf(processOf(spec)) !== undefined
  );
}

/** Whether a service's `pull_policy` lets it hold an image. */
export function allowsHold({ task }: ServiceSpec): boolean {
  return ['', 'missing'].includes(task.container.pullPolicy);
}

/** Gives an imported service with data the hold that it had under Docker, unless its file decides. The spec is changed in place. */
export function holdImported(spec: ServiceSpec): void {
  if (hasData(spec)) spec.labels[label.holdImage.key] ??= 'imported';
}

/** Whether a service holds its image because it was imported, although its Compose file does not ask for that. */
export function isHeldByImport(spec: ServiceSpec): boolean {
  return readLabel(spec.labels, label.holdImage) === 'imported';
}
