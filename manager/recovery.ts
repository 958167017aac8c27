import type { RaftNode } from './raft/index.ts';
import type { Store } from './store/index.ts';

/**
 * After a recovery the other managers are no members any more. Whoever of them comes back is a worker, which makes its agent forget the old
 * state, until somebody promotes it again.
 */
export async function demoteLostManagers(store: Store, raft: RaftNode, nodeId: string): Promise<void> {
  await untilLeading(raft);
  await store.update((tx) => {
    const survivor = tx.get('NODE', nodeId);
    if (survivor?.retiredRaftId !== undefined) {
      // It holds the only copy of the state, so an unfinished demotion must not discard that.
      const { retiredRaftId: _, ...node } = survivor;
      tx.update('NODE', { ...node, spec: { ...node.spec, role: 'MANAGER' } });
    }
    for (const { id, spec } of tx.view.list('NODE')) {
      if (id !== nodeId && spec.role === 'MANAGER') tx.patch('NODE', id, { spec: { ...spec, role: 'WORKER' } });
    }
  });
}

/** A sole manager leads by itself after a moment. */
export async function untilLeading(raft: RaftNode): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const unsubscribe = raft.onLeaderChange(({ leading }) => {
    if (leading) resolve();
  });
  if (raft.status().leading) resolve();
  await promise;
  unsubscribe();
}
