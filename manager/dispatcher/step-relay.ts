import { untilAborted } from '../../proto/base/index.ts';
import type { StepCall, StepProtocol, Steps } from '../../proto/model/steps.ts';
import { AppError } from '../../proto/rpc/index.ts';
import { readSectionFrames, readTextSection, writeTextSection } from '../../proto/rpc/tunnel-sections.ts';
import { isUnknownAddress } from '../legacy/unknown-tunnel.ts';
import { grantBypass, type NodeTunnel, type Tunnel } from './tunnels.ts';

export interface StepRelayOptions {
  readonly openTunnel: (nodeId: string, address: string) => Promise<NodeTunnel>;
}

/** An agent receives its step and then its peer's bytes. It sends its own bytes and then its reply. */
export class StepRelay {
  readonly #options: StepRelayOptions;

  constructor(options: StepRelayOptions) {
    this.#options = options;
  }

  steps<Step, Reply>({ address }: StepProtocol<Step, Reply>): Steps<Step, Reply> {
    return {
      run: async (call, signal) => {
        const [reply = ''] = await this.#relay(address, [call], signal);
        return JSON.parse(reply);
      },
      pair: async (first, second, signal) => {
        const [one = '', other = ''] = await this.#relay(address, [first, second], signal);
        return [JSON.parse(one), JSON.parse(other)];
      },
    };
  }

  async #relay(address: string, calls: readonly StepCall<unknown>[], signal: AbortSignal): Promise<string[]> {
    signal.throwIfAborted();
    const opening = calls.map(({ nodeId }) => this.#options.openTunnel(nodeId, address));
    const relay = async (): Promise<string[]> => {
      const tunnels = await Promise.all(opening);
      signal.throwIfAborted();
      const [first, second] = tunnels;
      if (first !== undefined && second !== undefined) {
        const [toFirst, toSecond] = grantBypass(first, second);
        await Promise.all([first.write({ grant: toFirst }), second.write({ grant: toSecond })]);
      }
      await Promise.all(tunnels.map((tunnel, at) => writeTextSection(tunnel, JSON.stringify(calls[at]?.step))));
      return Promise.all(
        tunnels.map((tunnel, at) =>
          forward(tunnel, tunnels[1 - at]).catch((error: unknown) => {
            if (!isUnknownAddress(error, address)) throw error;
            const advice = `node ${calls[at]?.nodeId} runs a release without ${address}; upgrade it`;
            throw new AppError('failedPrecondition', advice);
          }),
        ),
      );
    };
    try {
      return await untilAborted(relay(), signal);
    } finally {
      for (const tunnel of opening) tunnel.then((opened) => opened.close()).catch(() => undefined);
    }
  }
}

async function forward(tunnel: Tunnel, peer: Tunnel | undefined): Promise<string> {
  const frames = tunnel[Symbol.asyncIterator]();
  for await (const { data, end, bypass } of readSectionFrames(frames))
    await peer?.write({ data, end, ...(bypass && { bypass }) });
  return readTextSection(frames);
}
