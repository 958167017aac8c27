import assert from 'node:assert/strict';
import { Writable } from 'node:stream';
import { test } from 'node:test';
import { CheckpointCluster } from './checkpoint-cluster.ts';

function db(image: string): object {
  const labels = { 'tallship.backup.dump': 'dump', 'tallship.backup.restore': 'load' };
  return { db: { image, volumes: ['data:/data'], deploy: { labels } } };
}

/**
 * A runtime's exec methods, in which `dump` fails halfway, and `load` succeeds with whatever it has read once its input ends. `events`
 * records what happens to `load`.
 */
function execsWithFailingDump(events: string[]): object {
  const loaded = Promise.withResolvers<number>();
  const stdin = new Writable({
    write(data: Buffer, _encoding, done) {
      events.push(`read ${data.toString()}`);
      done();
    },
  }).on('finish', () => loaded.resolve(0));
  async function* outputOf(id: string): AsyncGenerator<{ stream: string; data: Buffer }> {
    if (id !== 'dump') return;
    yield { stream: 'stdout', data: Buffer.from('half of the rows') };
    yield { stream: 'stderr', data: Buffer.from('invalid page in block 7\n') };
  }
  return {
    createExec: (_: string, { command }: { command: readonly string[] }) => ({
      id: /\b(dump|load)\b/.exec(command.join(' '))?.[0],
    }),
    startExec: async (id: string) => ({ stdin, output: outputOf(id), close: () => undefined }),
    waitExec: async (id: string) => (id === 'dump' ? 1 : loaded.promise),
    getExec: () => ({ error: '' }),
    killExec: (id: string) => events.push(`killed ${id}`),
  };
}

test('an upgrade whose dump command exits with 1 leaves the old version running on its data', async (t) => {
  const shop = await CheckpointCluster.start(t, 1, { runsCommands: true });
  await shop.deploy(db('db:1'));
  shop.write('shop_data', 'a');
  await shop.sim.clock.advance(20_000);
  const events: string[] = [];
  shop.host.inAgent(({ runtime }) => void Object.assign(runtime, execsWithFailingDump(events)));
  assert.match(
    await shop.deploy(db('db:2'), '--upgrade-service db', 1),
    /the dump command exited with 1: invalid page in block 7.*no data was replaced/,
  );
  assert.deepEqual(events, ['read half of the rows', 'killed load']);
  assert.deepEqual(
    shop.host
      .running()
      .map(({ serviceName, spec: { container } }) => [serviceName, container.image, container.mounts[0]?.source]),
    [['shop_db', 'db:1', 'shop_data']],
  );
  assert.equal(shop.read('shop_data'), 'a');
});
