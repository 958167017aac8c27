import type { Steps } from '../../proto/model/steps.ts';
import type { MoveReply, MoveStep, RunMoveSteps } from '../../proto/model/volume-move.ts';

export function relayMoveSteps(steps: Steps<MoveStep, MoveReply>): RunMoveSteps {
  return async ([first, second], signal) => {
    if (first === undefined) return {};
    return second === undefined ? steps.run(first, signal) : (await steps.pair(first, second, signal))[0];
  };
}
