import { follow, type Running } from '../../proto/base/index.ts';
import type { Batch } from '../store/index.ts';
import { Detector, type DetectorOptions, type HealthList } from '../health/index.ts';
import { Sender, type SenderOptions } from './sender.ts';

export type NotifierOptions = DetectorOptions & SenderOptions;

/** Runs the detector, and a sender for each target. Runs on the leader, for one term. */
export function startNotifier(options: NotifierOptions): Running & HealthList & Pick<Detector, 'suspectRepository'> {
  const { store, clock, log } = options;
  const senders = new Map<string, Sender>();
  const source = store.watch();
  const detector = new Detector(options);
  let haveTargetsChanged = true;
  /**
   * Set when a target was removed or wants other messages, so that the detector must judge everything again. Stored problems are deleted with
   * the last target that receives messages.
   */
  let isDetectorStale = false;

  const observe = (batch: Batch): void => {
    detector.observe(batch);
    haveTargetsChanged ||= batch.overflow;
    for (const event of batch.events) {
      if (event.kind !== 'NOTIFY_TARGET') continue;
      haveTargetsChanged = true;
      const [{ type, risks }, previous] = [event.object.spec, event.previous?.spec];
      isDetectorStale ||= event.action === 'removed' || type !== previous?.type || risks !== previous.risks;
    }
  };

  const work = async (): Promise<undefined> => {
    if (!haveTargetsChanged) return;
    haveTargetsChanged = false;
    const view = store.view();
    for (const [name, sender] of senders) {
      if (sender.serves(view.get('NOTIFY_TARGET', name)?.spec)) continue;
      senders.delete(name);
      await sender.stop();
    }
    for (const { id, spec } of view.list('NOTIFY_TARGET')) {
      if (senders.has(id)) senders.get(id)?.wake();
      else senders.set(id, new Sender(spec, options));
    }
    if (isDetectorStale) detector.judgeAll();
    isDetectorStale = false;
  };

  const following = follow({
    source,
    clock,
    follower: { observe, work },
    onError: (error) => log.warn({ err: error }, 'cannot start notifications; retrying'),
  });
  return {
    list: (stack, render) => detector.list(stack, render),
    acknowledge: (tx, name, how) => detector.acknowledge(tx, name, how),
    gap: () => detector.gap(),
    recoverySince: (sinceMs) => detector.recoverySince(sinceMs),
    probes: detector.probes,
    suspectRepository: () => detector.suspectRepository(),
    async stop() {
      await following.stop();
      await Promise.all([detector.stop(), ...[...senders.values()].map((sender) => sender.stop())]);
    },
  };
}
