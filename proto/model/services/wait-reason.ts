/** Why a task waits. */
export interface WaitReason {
  /** The whole message, including any advice. */
  readonly reason: string;
  /** See `TaskStatus.fact`. */
  readonly fact?: string | undefined;
}

export function withAdvice(fact: string, advice: string): WaitReason {
  return { reason: `${fact}; ${advice}`, fact };
}
