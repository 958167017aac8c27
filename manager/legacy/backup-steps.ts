import { isOlderThan } from '../../proto/model/cluster/format-version.ts';
import type { Node } from '../../proto/model/index.ts';

/** Leaves the test of the bucket out of a step for a node of format version 5, so that the node can still open the repository. */
export function withoutBucketTest<Action extends object>(node: Node | undefined, action: Action): Action {
  const isTooOld = 'checksProtection' in action && node !== undefined && isOlderThan(node, 6);
  return isTooOld ? { ...action, checksProtection: undefined } : action;
}
