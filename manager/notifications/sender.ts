import { isDeepStrictEqual } from 'node:util';
import { backoffMs, Reconciler, untilAborted, type Clock, type Log } from '../../proto/base/index.ts';
import type { Notification } from '../../proto/gen/tallship/v1/Notification.ts';
import type { NotifyTarget } from '../../proto/gen/tallship/v1/NotifyTarget.ts';
import type { NotifyTargetSpec } from '../../proto/gen/tallship/v1/NotifyTargetSpec.ts';
import { clusterVersion, type Store } from '../store/index.ts';
import { messageId } from '../health/index.ts';
import { afterDelivery, afterRetry, afterSettingAside, independentMessages } from './deliveries.ts';
import { renderRequest } from './render.ts';
import type { Failure, SendWebhook } from './webhook.ts';

export interface SenderOptions {
  readonly store: Store;
  readonly clock: Clock;
  readonly log: Log;
  readonly send: SendWebhook;
  /** Resolves once a quorum has confirmed that this manager still leads. */
  readonly confirmTerm: () => Promise<boolean>;
}

const backoff = { firstMs: 1000, maxMs: 5 * 60_000 };
/** How often the first message must fail for an unknown reason before a later message is tried, so that a brief fault keeps the order. */
const attemptsBeforeSkipping = 3;

/** The failures of the message at the front of the queue. */
interface Blockage {
  readonly id: string;
  readonly attempts: number;
  readonly retryAtMs: number;
  /** Whether later messages are tried, to find out if the target or only this message fails. */
  readonly isSkipping: boolean;
}

/**
 * Delivers one target's queue in order, or its heartbeats. A message is set aside if the response blames the message, or if it keeps
 * failing while the target accepts another. The sender is replaced when the target's spec changes.
 */
export class Sender {
  readonly #spec: NotifyTargetSpec;
  readonly #options: SenderOptions;
  readonly #reconciler: Reconciler;
  /** The last message that the target accepted, until that is stored, so that it is not sent again if storing fails. */
  #accepted: Notification | undefined;
  #blockage: Blockage | undefined;
  /** The IDs of the later messages that were tried during the blockage, least recently tried first. */
  readonly #tried = new Set<string>();
  /** The ID of the last message that waited for the start of its problem to be tried again. */
  #waitedId: string | undefined;

  constructor(spec: NotifyTargetSpec, options: SenderOptions) {
    const { clock, log } = options;
    this.#spec = spec;
    this.#options = options;
    this.#reconciler = new Reconciler({
      reconcile: (signal) => (spec.type === 'heartbeat' ? this.#beat(signal) : this.#deliverNext(signal)),
      clock,
      backoff: { ...backoff, maxMs: Math.min(backoff.maxMs, spec.intervalMs || Infinity) },
      strictBackoff: true,
      onError: (error) => log.warn({ err: error, target: spec.name }, 'cannot notify a target; retrying'),
    });
    this.#reconciler.markDirty();
  }

  serves(spec: NotifyTargetSpec | undefined): boolean {
    return isDeepStrictEqual(spec, this.#spec);
  }

  /** Makes the sender check the target's queue, which may have changed. */
  wake(): void {
    if (this.#spec.type !== 'heartbeat') this.#reconciler.markDirty();
  }

  stop(): Promise<void> {
    return this.#reconciler.stop();
  }

  async #beat(signal: AbortSignal): Promise<number> {
    const failure = await this.#send(undefined, signal);
    if (failure !== undefined) {
      await this.#recordError(failure);
      throw new Error(failure.reason);
    }
    await this.#update((target, nowMs) => afterDelivery(target, undefined, nowMs));
    return this.#spec.intervalMs;
  }

  /** Takes one step, and returns the delay until the next. Storing a result changes the target, which also wakes the sender. */
  async #deliverNext(signal: AbortSignal): Promise<number | undefined> {
    await this.#recordAccepted();
    const { store, clock } = this.#options;
    const target = store.view().get('NOTIFY_TARGET', this.#spec.name);
    if (target === undefined || !this.serves(target.spec)) return undefined;
    const [first] = target.queue;
    if (first === undefined || messageId(first) !== this.#blockage?.id) {
      this.#blockage = undefined;
      this.#tried.clear();
    }
    const retryInMs = target.setAside.length === 0 ? undefined : (target.retryAtMs ?? 0) - clock.now();
    if ((retryInMs !== undefined && retryInMs <= 0) || this.#mustRetryStartOf(first, target)) {
      await this.#retrySetAside(target, signal);
      return 0;
    }
    if (first === undefined) return retryInMs;
    const waitMs = this.#waitMs(target);
    if (waitMs > 0) return waitMs;
    await this.#deliverFirst(target, first, signal);
    return 0;
  }

  /** Whether the message ends a problem whose start is set aside. The start gets one more attempt, to keep the two in order. */
  #mustRetryStartOf(message: Notification | undefined, { setAside }: NotifyTarget): boolean {
    if (message === undefined || messageId(message) === this.#waitedId) return false;
    this.#waitedId = messageId(message);
    return setAside.some((one) => one.message.problemId === message.problemId);
  }

  /** The rest of the backoff. It ends early if the target's error was cleared, or if there is a new message to try instead. */
  #waitMs(target: NotifyTarget): number {
    const blockage = this.#blockage;
    if (blockage === undefined || target.error === '') return 0;
    const hasUntried =
      blockage.isSkipping && independentMessages(target).some((one) => !this.#tried.has(messageId(one)));
    return hasUntried ? 0 : blockage.retryAtMs - this.#options.clock.now();
  }

  async #deliverFirst(target: NotifyTarget, message: Notification, signal: AbortSignal): Promise<void> {
    const { store, clock, log } = this.#options;
    const failure = await this.#deliver(message, signal);
    if (failure === undefined) return;
    const before = this.#blockage;
    if (failure.reason !== target.error) log.warn({ target: target.id }, `cannot notify a target: ${failure.reason}`);
    // An older manager would lose the messages that are set aside, so they stay in the queue until every manager is upgraded.
    const blames = clusterVersion(store.view()) < 5 ? 'target' : failure.blames;
    // Only a delivery and `notify set` clear the error of an earlier attempt, and the latter clears the time of delivery too.
    const acceptsOthers = before !== undefined && target.error === '' && target.deliveredAtMs > 0;
    if (blames === 'message' || (blames === 'unknown' && acceptsOthers)) {
      // Leave the target's error empty if it has just accepted another message.
      const error = acceptsOthers ? '' : failure.reason;
      return this.#update((present, nowMs) => ({
        ...afterSettingAside(present, message, failure.reason, nowMs),
        error,
      }));
    }
    const attempts = (before?.attempts ?? 0) + 1;
    const isSkipping = blames === 'unknown' && attempts >= attemptsBeforeSkipping;
    const retryAtMs = clock.now() + backoffMs(backoff, attempts - 1);
    this.#blockage = { id: messageId(message), attempts, retryAtMs, isSkipping };
    await this.#recordError(failure);
    if (isSkipping) await this.#tryLater(target, signal);
  }

  async #tryLater(target: NotifyTarget, signal: AbortSignal): Promise<void> {
    const order = [...this.#tried];
    const [message] = independentMessages(target).toSorted(
      (a, b) => order.indexOf(messageId(a)) - order.indexOf(messageId(b)),
    );
    if (message === undefined) return;
    this.#tried.delete(messageId(message));
    this.#tried.add(messageId(message));
    await this.#deliver(message, signal);
  }

  /** Sends the messages that are set aside again, oldest first. */
  async #retrySetAside({ setAside }: NotifyTarget, signal: AbortSignal): Promise<void> {
    const { store } = this.#options;
    for (const { message } of setAside) {
      const failure = await this.#deliver(message, signal);
      if (failure === undefined || failure.blames === 'message') continue;
      // Stop if new messages are waiting, because each such failure may take as long as the timeout.
      const isNeeded = store.view().get('NOTIFY_TARGET', this.#spec.name)?.queue.length !== 0;
      if (failure.blames === 'target' || (isNeeded && failure.isTimeout === true)) break;
    }
    await this.#update(afterRetry);
  }

  /** Sends a message, and stores that it was delivered. */
  async #deliver(message: Notification, signal: AbortSignal): Promise<Failure | undefined> {
    const failure = await this.#send(message, signal);
    if (failure === undefined) this.#accepted = message;
    await this.#recordAccepted();
    return failure;
  }

  /**
   * Throws unless a quorum confirms that this manager still leads. A deposed leader would repeat its successor's messages, and its
   * heartbeat would hide a dead cluster.
   */
  async #send(message: Notification | undefined, signal: AbortSignal): Promise<Failure | undefined> {
    const { store, send, confirmTerm } = this.#options;
    if (!(await untilAborted(confirmTerm(), signal))) throw new Error('this manager no longer leads');
    return send(renderRequest(this.#spec, store.view().cluster(), message), signal);
  }

  async #recordAccepted(): Promise<void> {
    const message = this.#accepted;
    if (message !== undefined) await this.#update((target, nowMs) => afterDelivery(target, message, nowMs));
    this.#accepted = undefined;
  }

  #recordError({ reason }: Failure): Promise<void> {
    return this.#update(({ error }) => (error === reason ? undefined : { error: reason }));
  }

  async #update(change: (target: NotifyTarget, nowMs: number) => Partial<NotifyTarget> | undefined): Promise<void> {
    await this.#options.store.update((tx) => {
      const target = tx.get('NOTIFY_TARGET', this.#spec.name);
      const fields = target !== undefined && this.serves(target.spec) ? change(target, tx.nowMs) : undefined;
      if (fields !== undefined) tx.patch('NOTIFY_TARGET', this.#spec.name, fields);
    });
  }
}
