import { hostname } from 'node:os';
import { PassThrough } from 'node:stream';
import { untilAborted } from '../../proto/base/index.ts';
import { jsonSteps } from '../../proto/legacy/json-steps.ts';
import type { StepProtocol } from '../../proto/model/data/steps.ts';
import { FaultError } from '../../proto/rpc/fault-error.ts';
import { protobufSteps } from '../../proto/rpc/codec/step-codec.ts';
import { readSection, readWholeSection, writeWholeSection } from '../../proto/rpc/tunnel/tunnel-sections.ts';
import type { ByteStreams } from '../host/index.ts';
import type { DispatcherClient } from './session.ts';
import type { TunnelRequest } from './tunnel.ts';

/** The byte streams of a step. `input` carries what the paired step on another node writes, and ends only if that step has succeeded. */
export type StepStreams = Required<ByteStreams>;

type Handler = (step: Buffer, streams: StepStreams) => Promise<Buffer>;

/**
 * Runs the steps that the leader sends to this node for a backup, restore, move or other operation. Each step arrives in a tunnel of its
 * own, and closing the tunnel cancels the step.
 */
export class StepServer {
  readonly #handlers = new Map<string, Handler>();

  handle<Step, Reply>(
    protocol: StepProtocol<Step, Reply>,
    run: (step: Step, streams: StepStreams) => Promise<Reply>,
  ): void {
    for (const { address, step, reply } of [protobufSteps(protocol), jsonSteps(protocol)])
      this.#handlers.set(address, async (bytes, streams) => reply.encode(await run(step.decode(bytes), streams)));
  }

  /** Runs the step that a tunnel carries. Returns undefined if the tunnel is not for a step. */
  serve(client: DispatcherClient, { tunnelId, address }: TunnelRequest): Promise<void> | undefined {
    const handler = this.#handlers.get(address);
    return handler && serveStep(client, tunnelId, handler);
  }
}

async function serveStep(client: DispatcherClient, tunnelId: string, handler: Handler): Promise<void> {
  const stream = client.acceptTunnel({ metadata: { 'ts-tunnel': tunnelId } });
  const frames = stream[Symbol.asyncIterator]();
  const input = new PassThrough();
  const ended = new AbortController();
  const { signal } = ended;
  const respond = async (step: Buffer): Promise<void> => {
    try {
      const reply = await handler(step, { input, write: (data) => stream.write({ data }), signal });
      await stream.write({ end: true });
      await writeWholeSection(stream, reply);
    } catch (error) {
      const message = `${hostname()}: ${error instanceof Error ? error.message : String(error)}`;
      await stream.write({ error: message, ...(error instanceof FaultError && { fault: error.fault }) });
    } finally {
      ended.abort();
    }
  };
  try {
    respond(await readWholeSection(frames)).catch(() => stream.cancel());
    for await (const data of readSection(frames)) {
      if (signal.aborted) continue;
      await untilAborted(new Promise((resolve) => input.write(data, resolve)), signal).catch(() => undefined);
    }
    input.end();
    await frames.next();
  } finally {
    ended.abort();
    stream.cancel();
  }
}
