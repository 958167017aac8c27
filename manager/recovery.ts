import type { RaftNode } from './raft/index.ts';
import type { Store } from './store/index.ts';

/** Demotes the managers that a recovery has removed from Raft. One that returns becomes a worker, and its agent sets the old state aside. */
export async function demoteLostManagers(store: Store, raft: RaftNode, nodeId: string): Promise<void> {
  await untilLeading(raft);
  await store.update((tx) => {
    const survivor = tx.get('NODE', nodeId);
    if (survivor?.retiredRaftId !== undefined) {
      // Cancel an unfinished demotion of the surviving manager, which would discard the only copy of the state.
      const { retiredRaftId: _, ...node } = survivor;
      tx.update('NODE', { ...node, spec: { ...node.spec, role: 'MANAGER' } });
    }
    for (const { id, spec } of tx.view.list('NODE')) {
      if (id !== nodeId && spec.role === 'MANAGER') tx.patch('NODE', id, { spec: { ...spec, role: 'WORKER' } });
    }
  });
}

/** Waits until this manager leads. A sole manager elects itself after a moment. */
export async function untilLeading(raft: RaftNode): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const unsubscribe = raft.onLeaderChange(({ leading }) => {
    if (leading) resolve();
  });
  if (raft.status().leading) resolve();
  await promise;
  unsubscribe();
}
