import { StepRelay, type Dispatcher } from '../../../manager/dispatcher/index.ts';
import { relayMoveSteps } from '../../../manager/dispatcher/move-relay.ts';
import { sleep, type Clock } from '../../../proto/base/index.ts';
import type { Node } from '../../../proto/model/index.ts';
import { moveProtocol, type MoveStep, type RunMoveSteps } from '../../../proto/model/volume-move.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import type { SimulatedHost } from './host.ts';

const replyDelayMs = 50;

/** Runs move steps through the real tunnels. `afterStep` may inject a fault, which loses the reply of the finished step. */
export function observeMoveSteps(
  dispatcher: () => Dispatcher | undefined,
  findNode: (nodeId: string) => Node | undefined,
  hosts: readonly SimulatedHost[],
  clock: Clock,
  afterStep: (step: MoveStep, host: SimulatedHost) => void,
): RunMoveSteps {
  const lost = (): AppError => new AppError('unavailable', 'the connection to a node was lost');
  const tunnels = new StepRelay({
    openTunnel: (nodeId, address) => dispatcher()?.openTunnel(nodeId, address) ?? Promise.reject(lost()),
    findNode,
  });
  const relay = relayMoveSteps(tunnels.steps(moveProtocol));
  return async (calls, signal) => {
    const reply = await relay(calls, signal);
    const involved = hosts.filter((host) => calls.some(({ nodeId }) => nodeId === host.nodeId));
    for (const host of involved)
      for (const { nodeId, step } of calls) if (nodeId === host.nodeId) afterStep(step, host);
    await sleep(clock, replyDelayMs, signal);
    if (involved.some((host) => !host.isReachable)) throw lost();
    return reply;
  };
}
