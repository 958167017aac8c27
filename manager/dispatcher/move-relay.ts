import { untilAborted } from '../../proto/base/index.ts';
import { moveTunnelAddress, type MoveReply, type RunMoveSteps } from '../../proto/model/volume-move.ts';
import { readSection, readTextSection, writeTextSection } from '../../proto/rpc/tunnel-sections.ts';
import type { Tunnel } from './tunnels.ts';

/** An agent receives its step and then its peer's bytes. It sends its own bytes and then its reply. */
export function relayMoveSteps(open: (nodeId: string, address: string) => Promise<Tunnel>): RunMoveSteps {
  return async (calls, signal) => {
    signal.throwIfAborted();
    const opening = calls.map(({ nodeId }) => open(nodeId, moveTunnelAddress));
    const relay = async (): Promise<MoveReply[]> => {
      const tunnels = await Promise.all(opening);
      signal.throwIfAborted();
      await Promise.all(tunnels.map((tunnel, at) => writeTextSection(tunnel, JSON.stringify(calls[at]?.step))));
      return Promise.all(tunnels.map((tunnel, at) => forward(tunnel, tunnels[1 - at])));
    };
    try {
      return (await untilAborted(relay(), signal))[0] ?? {};
    } finally {
      for (const tunnel of opening) tunnel.then((opened) => opened.close()).catch(() => undefined);
    }
  };
}

async function forward(tunnel: Tunnel, peer: Tunnel | undefined): Promise<MoveReply> {
  const frames = tunnel[Symbol.asyncIterator]();
  for await (const data of readSection(frames)) await peer?.write({ data });
  await peer?.write({ end: true });
  const reply: MoveReply = JSON.parse(await readTextSection(frames));
  return reply;
}
