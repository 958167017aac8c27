import type { Store } from '../../store/index.ts';

/** Stores a service that has these domains. */
export async function route(store: Store, name: string, domains: string, https?: string): Promise<void> {
  const labels = {
    'tallship.domain': domains,
    'tallship.domain.port': '80',
    ...(https && { 'tallship.domain.https': https }),
  };
  await store.update((tx) => tx.put('SERVICE', { id: name, spec: { name, labels } }));
}
