import { actorKey, parseActor, viaDashboard } from '../../../proto/rpc/rights/actor.ts';
import { AppError, type CallContext } from '../../../proto/rpc/index.ts';
import type { View } from '../../store/index.ts';

/**
 * Throws unless the caller is local root, an operator or a manager. A manager's role is checked in the store, because its certificate stays
 * valid after a demotion.
 */
export function requireOperator({ peer }: CallContext, view: View): void {
  if (peer === 'local') return;
  if (peer === undefined) {
    throw new AppError(
      'unauthenticated',
      'a cluster certificate is required; on a manager, root can use the local socket',
    );
  }
  if (peer.role === 'operator') return;
  const node = view.get('NODE', peer.nodeId);
  if (peer.role === 'manager' && (node?.spec.role === 'MANAGER' || node?.manager !== undefined)) return;
  throw new AppError('forbidden', `node ${peer.nodeId} is not a manager; only managers may do this`);
}

/** The caller's name for events. A credential's name is verified; root and managers are trusted to supply theirs. */
export function actorOf({ peer, metadata }: CallContext): string {
  const claimed = parseActor(metadata.get(actorKey)[0]);
  if (typeof peer !== 'object') return peer === 'local' ? claimed || 'local' : '';
  if (peer.role === 'operator') return `credential:${peer.nodeId}${claimed.endsWith(viaDashboard) ? viaDashboard : ''}`;
  return (peer.role === 'manager' && claimed) || `node:${peer.nodeId}`;
}

/**
 * Returns the caller's node ID, and throws unless that node is in the store. The certificate alone is not enough, because a removed node's
 * stays valid until it expires.
 */
export function requireMember(view: View, { peer }: CallContext): string {
  if (typeof peer === 'object' && view.get('NODE', peer.nodeId) !== undefined) return peer.nodeId;
  throw new AppError('forbidden', 'only a node of this cluster may do this');
}
