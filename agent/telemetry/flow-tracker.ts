import type { FlowCounts } from '../../proto/model/health/telemetry.ts';
import type { Direction } from './flow-rules.ts';

/** The conntrack status bits (IPS_* in linux/netfilter/nf_conntrack_common.h). */
export const statusBit = { seenReply: 0x2, assured: 0x4, confirmed: 0x8, sourceNat: 0x10, dying: 0x200 } as const;

/**
 * The number of unanswered packets at which a TCP flow counts as stalled. Two could just be the last ACK of one exchange and the first
 * segment of the next.
 */
const stalledPacketsMin = 3;

const noPackets = {
  attempts: 0,
  retries: 0,
  established: 0,
  replies: 0,
  answers: 0,
  refusals: 0,
  bytesSent: 0,
  bytesReceived: 0,
};

/** Derives a flow's connections and failures from how many packets passed with each conntrack status. */
export class FlowTracker {
  readonly #protocol: string;
  #interval = { ...noPackets };
  /** Attempts of earlier intervals that are neither answered nor reported as unanswered. */
  #pending = 0;
  #previousRetries = 0;
  #unacknowledged = 0;
  #reportedStalled = 0;
  #wasAnswered = false;

  constructor(protocol: string) {
    this.#protocol = protocol;
  }

  add(direction: Direction, status: number, packets: number, bytes: number): void {
    const has = (bit: keyof typeof statusBit): boolean => (status & statusBit[bit]) !== 0;
    const interval = this.#interval;
    if (direction === 'original') {
      interval.bytesSent += bytes;
      // A packet without the `confirmed` bit is a new connection attempt, because conntrack confirms an entry once its first packet has
      // passed all hooks.
      if (!has('confirmed')) interval.attempts += packets;
      else if (!has('seenReply')) interval.retries += packets;
      else if (has('assured')) interval.established += packets;
      return;
    }
    interval.bytesReceived += bytes;
    interval.replies += packets;
    // A reply is a refusal if its entry is dying or not marked as replied. A reset in answer to a SYN kills the entry, and ICMP errors and
    // local rejections do not mark it as replied.
    if (!has('assured')) interval[has('dying') || !has('seenReply') ? 'refusals' : 'answers'] += packets;
  }

  /** Whether every attempt of the current interval was answered, but none finished its handshake. */
  get isHalfOpen(): boolean {
    const { attempts, answers, established } = this.#interval;
    return this.#protocol === 'tcp' && established === 0 && attempts > 0 && answers >= attempts;
  }

  /**
   * Ends the interval and returns its counts, or undefined if there is nothing to report. `incomplete` means that some packets went
   * uncounted, so a missing reply proves nothing.
   */
  endInterval({ last = false, incomplete = false }: { last?: boolean; incomplete?: boolean } = {}):
    | FlowCounts
    | undefined {
    const { attempts, refusals, bytesSent, bytesReceived } = this.#interval;
    const refused = Math.min(refusals, this.#pending + attempts);
    const silent = { unanswered: this.#takeUnanswered(last), stalled: this.#takeStalled() };
    if (incomplete) this.#pending = 0;
    const { unanswered, stalled } = incomplete ? { unanswered: 0, stalled: 0 } : silent;
    this.#interval = { ...noPackets };
    if (bytesSent + bytesReceived + unanswered === 0) return undefined;
    return { connections: attempts, bytesSent, bytesReceived, refused, unanswered, stalled };
  }

  /**
   * Counts the attempts that got no answer. An attempt may be in flight when the counters are read, so it gets one more interval before it
   * counts.
   */
  #takeUnanswered(last: boolean): number {
    const { attempts, retries, answers, refusals } = this.#interval;
    const open = Math.max(0, this.#pending + attempts - answers - refusals);
    const due = last ? open : Math.min(open, this.#pending);
    // Count an attempt as unanswered only if the flow has had too few replies, or has retransmitted. A busy flow always has attempts in
    // flight, so in such a flow only retransmissions show that some attempts are overdue.
    const unanswered = Math.min(
      due,
      Math.max(this.#pending + (last ? attempts : 0) - answers - refusals, retries + this.#previousRetries),
    );
    this.#pending = open - unanswered;
    this.#previousRetries = retries;
    this.#wasAnswered ||= answers > 0;
    // A UDP flow counts as unanswered only if it has been answered before, because protocols such as syslog and StatsD never reply.
    return this.#wasAnswered || ['tcp', 'sctp', 'icmp'].includes(this.#protocol) ? unanswered : 0;
  }

  #takeStalled(): number {
    const { established, replies } = this.#interval;
    if (replies > 0 || this.#protocol !== 'tcp') {
      this.#unacknowledged = this.#reportedStalled = 0;
      return 0;
    }
    const isFirst = this.#unacknowledged === 0;
    this.#unacknowledged += established;
    if (isFirst || established === 0 || this.#unacknowledged < stalledPacketsMin) return 0;
    const stalled = this.#unacknowledged - this.#reportedStalled;
    this.#reportedStalled = this.#unacknowledged;
    return stalled;
  }
}
