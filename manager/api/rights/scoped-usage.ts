import { denied, type Rules } from './rule.ts';
import { visibleIndex, visibleServices } from './visibility.ts';

/**
 * Limits `ReadUsage` to the services in the scope. The reports identify a service by its name, which another stack may have used earlier,
 * so each service's usage is readable only from its creation on.
 */
export const usageReads: NonNullable<Rules['Telemetry']> = {
  async *ReadUsage(request, { next, store, credential }) {
    const { scope } = credential;
    if (request.subject === 'USAGE_OF_NODES') throw denied(credential, 'cannot read the usage of nodes');
    for (const { id, spec, createdAtMs } of visibleServices(store.view(), scope)) {
      if (request.selected.length > 0 && !request.selected.includes(spec.name)) continue;
      const own = { ...request, selected: [spec.name], sinceMs: Math.max(request.sinceMs, createdAtMs) };
      for await (const series of next(own))
        if (visibleIndex(store.view(), scope).get('SERVICE', id) !== undefined) yield series;
    }
  },
};
