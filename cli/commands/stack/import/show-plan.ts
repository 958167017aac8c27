import { decimalSize } from '../../../../proto/base/text/size.ts';
import { label } from '../../../../proto/model/labels/table.ts';
import { allowsHold, isHeldByImport } from '../../../../proto/model/stacks/image-hold.ts';
import { printMessage } from '../../../base/io.ts';
import { nameOf } from './docker-types.ts';
import type { Import } from './node-steps.ts';
import { containersOf } from './origins.ts';
import type { PlacedItem } from './placement.ts';
import type { ImportPlan } from './prepare.ts';

export function showPlan({ context, host, stack }: Import, plan: ImportPlan): void {
  const { docker, deploy, images, items, notes, local } = plan;
  const sections = {
    containers: deploy.specs.services.flatMap((spec) =>
      containersOf(docker, spec).map(
        (one) => `${nameOf(one)}: ${one.State.Running ? 'running' : 'stopped'}; becomes ${spec.name}`,
      ),
    ),
    images: [
      ...[...images.values()].map(({ name, digest, image }) =>
        digest === undefined
          ? `${name}: ${decimalSize(image.Size)}; copied from ${host.name}, because no registry serves it to the cluster`
          : `${name}: the running version is pulled from its registry`,
      ),
      ...describeHolds(plan),
    ],
    data: [
      ...items.map(describeItem),
      ...[...deploy.sent.keys()].map(({ name, type }) => `${type} ${name}: sent from this computer`),
    ],
    'differences from Docker Compose': notes.map((line) => `! ${line}`),
  };
  printMessage(
    context.io,
    `import project ${stack} from ${host.name}${local ? `, which is node ${local.description.hostname}` : ''}`,
  );
  for (const [title, lines] of Object.entries(sections).filter(([, { length }]) => length > 0))
    printMessage(context.io, [`${title}:`, ...new Set(lines)].join('\n  '));
}

/** Names the services that will not follow their tags, although the Compose file does not say so. */
function describeHolds({ deploy, images, written }: ImportPlan): string[] {
  return deploy.specs.services.flatMap((spec) => {
    const running = images.get(spec.name);
    const isPinned = written.some(({ name, task }) => name === spec.name && task.container.image.includes('@'));
    if (!isHeldByImport(spec) || !allowsHold(spec) || isPinned || running?.isBuilt || running?.isNamedByHand) return [];
    return `${spec.name} has data, so deploys keep its image until you change the tag; to follow the tag, set the label ${label.holdImage.key} to false`;
  });
}

function describeItem({ name, action, node, size, source }: PlacedItem): string {
  const { hostname } = node.description;
  if (action === 'inPlace') return `${name}: stays where it is, on ${hostname}`;
  if (action === 'own') return `${name}: not copied; ${hostname} has that path already, and its files are used`;
  const path = source.startsWith('/') && !name.endsWith(` ${source}`) ? `:${source}` : '';
  return `${name}: ${decimalSize(size.bytes)}; copied to ${hostname}${path}`;
}
