/** Missed heartbeats after which a node counts as down. */
const missedMax = 3;
/** Heartbeats that a new leader waits for in addition: agents have to find it first. */
const graceBeats = 3;
/** An agent that ended on a host that lives may take so long to start again before its tasks go elsewhere. */
const restartMsMax = 15_000;

interface Silence {
  readonly heardMs: number;
  readonly deadlineMs: number;
}

/** When each node was heard last, and until when it has to be heard again. */
export class Liveness {
  readonly #nodes = new Map<string, Silence>();
  readonly #periodMs: () => number;

  constructor(periodMs: () => number, nodeIds: readonly string[], nowMs: number) {
    this.#periodMs = periodMs;
    for (const id of nodeIds)
      this.#nodes.set(id, { heardMs: nowMs, deadlineMs: nowMs + (missedMax + graceBeats) * periodMs() });
  }

  heard(nodeId: string, nowMs: number): void {
    this.#nodes.set(nodeId, { heardMs: nowMs, deadlineMs: nowMs + missedMax * this.#periodMs() });
  }

  /** This manager itself stood still, and nobody could be heard, or its date was set (negative: back): nobody is to blame. */
  excuse(durationMs: number, nowMs: number): void {
    for (const [id, { heardMs, deadlineMs }] of this.#nodes) {
      // Heard since the date was set back.
      if (durationMs < 0 && heardMs <= nowMs) continue;
      this.#nodes.set(id, { heardMs: heardMs + durationMs, deadlineMs: deadlineMs + durationMs });
    }
  }

  /** The host lives, only its agent is away: waits for one more heartbeat. False when that has gone on for too long. */
  wait(nodeId: string, nowMs: number): boolean {
    const silence = this.#nodes.get(nodeId);
    if (silence === undefined || nowMs - silence.heardMs > restartMsMax) return false;
    this.#nodes.set(nodeId, { ...silence, deadlineMs: nowMs + this.#periodMs() });
    return true;
  }

  /** The first time at which a node can have been silent for too long, also one that comes only now. */
  nextSilence(nowMs: number): number {
    let nextMs = nowMs + missedMax * this.#periodMs();
    for (const { deadlineMs } of this.#nodes.values()) if (deadlineMs < nextMs) nextMs = deadlineMs;
    return nextMs + 1;
  }

  forget(nodeId: string): void {
    this.#nodes.delete(nodeId);
  }

  isSilent(nodeId: string, nowMs: number): boolean {
    const silence = this.#nodes.get(nodeId);
    return silence !== undefined && silence.deadlineMs < nowMs;
  }

  /** How many nodes have missed a heartbeat. Nodes that fail together reach their deadlines up to a period apart. */
  countSuspects(nowMs: number): number {
    const sinceMs = nowMs - 1.5 * this.#periodMs();
    return [...this.#nodes.values()].filter(({ heardMs }) => heardMs < sinceMs).length;
  }

  silent(nowMs: number): string[] {
    return [...this.#nodes.keys()].filter((id) => this.isSilent(id, nowMs));
  }
}
