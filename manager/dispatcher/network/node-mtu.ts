import type { Node } from '../../../proto/model/index.ts';

/**
 * Completes a node's new description with the MTU that it reported last. After a reboot, an agent finds its interface only once it has the
 * list of nodes, and the MTU of all overlay networks must not change meanwhile.
 */
export function withKnownMtu(description: Node['description'], node: Node): Node['description'] {
  const dataPathMtu = description.dataPathMtu ?? node.description.dataPathMtu;
  return dataPathMtu === undefined ? description : { ...description, dataPathMtu };
}
