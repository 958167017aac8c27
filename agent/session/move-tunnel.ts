import { hostname } from 'node:os';
import { PassThrough } from 'node:stream';
import { untilAborted } from '../../proto/base/index.ts';
import type { MoveReply, MoveStep } from '../../proto/model/volume-move.ts';
import { readSection, readTextSection, writeTextSection } from '../../proto/rpc/tunnel-sections.ts';
import type { ByteStreams } from '../host/index.ts';
import type { DispatcherClient } from './session.ts';
import type { TunnelRequest } from './tunnel.ts';

/** Runs one step of a volume move. Closing the tunnel cancels it. */
export async function serveMoveTunnel(
  client: DispatcherClient,
  { tunnelId }: TunnelRequest,
  steps: { run(step: MoveStep, streams: ByteStreams): Promise<MoveReply> },
): Promise<void> {
  const stream = client.acceptTunnel({ metadata: { 'ts-tunnel': tunnelId } });
  const frames = stream[Symbol.asyncIterator]();
  const input = new PassThrough();
  const ended = new AbortController();
  const { signal } = ended;
  const respond = async (step: MoveStep): Promise<void> => {
    try {
      const reply = await steps.run(step, { input, write: (data) => stream.write({ data }), signal });
      await stream.write({ end: true });
      await writeTextSection(stream, JSON.stringify(reply));
    } catch (error) {
      await stream.write({ error: `${hostname()}: ${error instanceof Error ? error.message : String(error)}` });
    } finally {
      ended.abort();
    }
  };
  try {
    respond(JSON.parse(await readTextSection(frames))).catch(() => stream.cancel());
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
