import { sleep, systemClock, type Input } from '../../../proto/base/index.ts';
import { Pace } from '../../../proto/base/pace.ts';
import type { IngressOverview } from '../../../proto/gen/tallship/v1/IngressOverview.ts';
import { isEqual } from '../../../proto/model/index.ts';
import type { Store } from '../../store/index.ts';

/** An overview reads every route, so a stream of changes is handled once in this period. */
const periodMs = 100;

/** Yields the overview, and again whenever a change of the store or of a proxy has changed it. */
export async function* watchIngress(
  store: Store,
  proxyChanges: Input | undefined,
  overview: () => IngressOverview,
  signal: AbortSignal,
): AsyncGenerator<IngressOverview> {
  const [watch, pace] = [store.watch({ signal }), new Pace(periodMs)];
  let reported = Promise.withResolvers<undefined>();
  const unsubscribe = proxyChanges?.subscribe(() => reported.resolve(undefined));
  try {
    let stored = watch.next();
    for (let last: IngressOverview | undefined; ;) {
      reported = Promise.withResolvers<undefined>();
      const present = overview();
      if (!isEqual(present, last)) yield present;
      last = present;
      const batch = await Promise.race([stored, reported.promise]);
      if (batch?.done === true) return;
      if (batch !== undefined) stored = watch.next();
      const nowMs = systemClock.now();
      const dueMs = pace.next(nowMs);
      if (dueMs > nowMs) await sleep(systemClock, dueMs - nowMs, signal);
    }
  } finally {
    unsubscribe?.();
    watch.close();
  }
}
