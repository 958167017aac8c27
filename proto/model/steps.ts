/** Work that the leader has agents do through tunnels: one step on a node, or two steps whose byte streams are connected. */

/** Names a kind of steps and their types. Steps and replies travel as JSON. An incompatible change needs a new address. */
export interface StepProtocol<Step, Reply> {
  readonly address: string;
  /** Never set: it only carries the types. */
  readonly types?: (step: Step) => Reply;
}

export interface StepCall<Step> {
  readonly nodeId: string;
  readonly step: Step;
}

/**
 * Both methods reject with `failedPrecondition` if a step throws or the node is too old for the protocol, and with another code if a
 * node cannot be reached. The signal cancels the steps. A step may have taken effect although the call rejects.
 */
export interface Steps<Step, Reply> {
  run(call: StepCall<Step>, signal: AbortSignal): Promise<Reply>;
  /**
   * What one step writes is the other's input. That input ends only when the writer has succeeded; if it fails or the stream is cut,
   * the reader is cancelled.
   */
  pair(first: StepCall<Step>, second: StepCall<Step>, signal: AbortSignal): Promise<[Reply, Reply]>;
}
