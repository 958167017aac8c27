import { Duplex } from 'node:stream';
import type { TunnelFrame } from '../../proto/gen/tallship/v1/TunnelFrame.ts';
import type { Duplex as RpcStream } from '../../proto/rpc/index.ts';
import type { FakeEngine } from './fake-engine.ts';

/** The agent's end of a tunnel, joined with its API. */
export async function serveTunnel(
  stream: RpcStream<TunnelFrame, object>,
  engines: Record<string, Pick<FakeEngine, 'connect'>>,
): Promise<void> {
  const frames = stream[Symbol.asyncIterator]();
  const first = (await frames.next()).value as TunnelFrame;
  const engine = engines[first.target?.node ?? ''];
  if (engine === undefined) {
    await stream.write({ error: `node ${first.target?.node} is down` });
    return;
  }
  const ended = Promise.withResolvers<void>();
  const socket = new Duplex({
    read() {
      frames.next().then(
        ({ value, done }) =>
          this.push(done === true || (value as TunnelFrame).end ? null : Buffer.from((value as TunnelFrame).data)),
        () => this.destroy(),
      );
    },
    write(data: Buffer, _encoding, done) {
      stream.write({ data }).then(() => done(), done);
    },
    final(done) {
      stream.write({ end: true }).then(() => done(), done);
      ended.resolve();
    },
  });
  socket.on('close', () => ended.resolve());
  engine.connect(socket);
  await ended.promise;
}
