import type { Node } from '../objects.ts';

/** Whether a node has the manager role, but does not count toward the quorum. */
export function lacksVote({ spec, manager }: Node): boolean {
  return spec.role === 'MANAGER' && (manager?.voter !== true || manager.reachability === 'UNREACHABLE');
}
