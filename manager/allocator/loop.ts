import { follow, type Clock, type Log, type Random, type Running } from '../../proto/base/index.ts';
import { Projection, type Batch, type Store } from '../store/index.ts';
import { applyAction } from './apply.ts';
import { AllocatorModel } from './model.ts';
import { passActionsMax, releaseAddresses, planAllocation, type AcknowledgedVersion } from './plan.ts';

/** How often quarantined endpoints are checked. */
const quarantinePeriodMs = 500;

export interface AllocatorOptions {
  readonly store: Store;
  readonly clock: Clock;
  readonly log: Log;
  readonly random: Random;
  /** The network versions that agents have acknowledged to the dispatcher. */
  readonly acknowledged: AcknowledgedVersion;
}

/** Allocates subnets, addresses, ports and node numbers. Runs on the leader, for one term. */
export function startAllocator({ store, clock, log, random, acknowledged }: AllocatorOptions): Running {
  const projection = new Projection(store, (view) => AllocatorModel.build(view));
  return follow({
    source: store.watch(),
    clock,
    onError: (error) => log.warn({ err: error }, 'address allocation failed; retrying'),
    follower: {
      observe: (batch: Batch) => projection.note(batch),
      async work() {
        const model = await projection.current();
        try {
          const actions = planAllocation({ model, view: store.view(), acknowledged, random, nowMs: clock.now() });
          const refused = await store.updateMany(actions, (tx, action) => applyAction(tx, action, clock.now()));
          for (const action of refused) if (action.type === 'task') releaseAddresses(action.endpoints, model);
          if (actions.length >= passActionsMax) return clock.now();
        } catch (error) {
          // Any part of the plan may have been stored.
          projection.drop();
          throw error;
        }
        return model.quarantine.size > 0 ? clock.now() + quarantinePeriodMs : undefined;
      },
    },
  });
}
