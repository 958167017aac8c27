import type { Clock } from '../../../proto/base/index.ts';
import type { MoveStep, RunMoveSteps } from '../../../proto/model/volume-move.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import type { SimulatedAgent } from './agent.ts';

export interface MoveWorld {
  readonly clock: Clock;
  readonly stepMs: () => number;
  /** Undefined while the leader cannot reach the node. */
  readonly reach: (nodeId: string) => SimulatedAgent | undefined;
  readonly afterStep: (step: MoveStep, agent: SimulatedAgent) => void;
}

/** The agents' part in a move. They verify nothing, so that only the leader's protocol keeps the data safe. */
export function simulateMoveSteps({ clock, stepMs, reach, afterStep }: MoveWorld): RunMoveSteps {
  const agentOf = (nodeId: string): SimulatedAgent => {
    const agent = reach(nodeId);
    if (agent === undefined) throw new AppError('unavailable', `${nodeId} is not connected`);
    return agent;
  };
  const travel = (): Promise<void> => new Promise((resolve) => clock.after(stepMs() / 2, resolve));
  return async (calls, signal) => {
    signal.throwIfAborted();
    await travel();
    const reached = calls.map(({ nodeId, step }) => ({ agent: agentOf(nodeId), step }));
    for (const { agent, step } of reached) agent.disk.applyMoveStep(step, reached[0]?.agent.disk);
    for (const { agent, step } of reached) afterStep(step, agent);
    // The step may have taken effect although its reply is lost.
    await travel();
    for (const { nodeId } of calls) agentOf(nodeId);
    signal.throwIfAborted();
    return {};
  };
}
