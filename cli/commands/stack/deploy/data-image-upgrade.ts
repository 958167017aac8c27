/** Shows in the plan that a service with data gets a newer image of its tag, because that image may convert the data irreversibly. */
import type { ServiceSpec } from '../../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { VolumeCopy } from '../../../../proto/gen/tallship/v1/VolumeCopy.ts';
import type { Service } from '../../../../proto/model/index.ts';
import { hasData } from '../../../../proto/model/stacks/image-hold.ts';

/** Returns the plan's lines about an upgrade. Call this after `spec` has been pinned to the tag's current digest. */
export async function checkUpgrade(
  spec: ServiceSpec,
  deployed: Service | undefined,
  listCopies: () => Promise<readonly VolumeCopy[]>,
): Promise<string[]> {
  const { image } = spec.task.container;
  const [tag = '', digest] = image.split('@');
  if (digest === undefined || !hasData(spec)) return [];
  // If the service is not deployed, find its previous image in the records of its volumes, which outlive `compose down`.
  const copies = (deployed ? [] : await listCopies()).filter(
    ({ status, images }) => status !== 'stale' && spec.name in images,
  );
  const before = deployed?.spec.task.container.image ?? copies[0]?.images[spec.name];
  if (before === image || !before?.startsWith(`${tag}@`)) return [];
  return [`  ! service ${spec.name}: upgrade; it has data, and the tag ${tag} names a newer image`];
}
