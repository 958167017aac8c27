import { versionOf } from '../../proto/model/cluster/format-version.ts';
import type { Node } from '../../proto/model/index.ts';

/** Whether a node may pause the containers for every snapshot of several volumes, as agents before version 6 do. */
export function pausesForEverySnapshot(node: Node | undefined): boolean {
  return node === undefined || versionOf(node) < 6;
}
