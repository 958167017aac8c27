import type { RaftNode } from './raft/index.ts';
import type { Store } from './store/index.ts';

/** A recovery removes the other managers from Raft. One that returns becomes a worker, and its agent deletes the old state. */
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

/** A sole manager elects itself after a moment. */
export async function untilLeading(raft: RaftNode): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const unsubscribe = raft.onLeaderChange(({ leading }) => {
    if (leading) resolve();
  });
  if (raft.status().leading) resolve();
  await promise;
  unsubscribe();
}
