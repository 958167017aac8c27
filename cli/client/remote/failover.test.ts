import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { after, test } from 'node:test';
import { systemClock } from '../../../proto/base/clock.ts';
import { joinStreams } from '../../../proto/base/streams/join-streams.ts';
import { lockedFileName } from '../../../proto/model/cluster/autolock.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Io } from '../../base/io.ts';
import { FakeEngine } from '../../testing/fake-engine.ts';
import { FakeManager } from '../../testing/fake-manager.ts';
import { runTsctl } from '../../testing/run-tsctl.ts';
import { parseEndpoint } from '../endpoint.ts';
import { Remote } from './remote.ts';

const manager = await FakeManager.start();
const engine = await FakeEngine.start(
  { 'GET /services/web': { ID: 'web-id' } },
  { 'POST /tallship/control': (socket) => joinStreams(socket, connect(manager.socket)) },
);
after(() => Promise.all([manager.stop(), engine.stop()]));

/** An agent that refuses the Control API, and answers every other request with its state and a local network's ID. */
async function withoutManager(state: string, message: string): Promise<string> {
  const path = join(engine.directory, `${state}.sock`);
  const server = createServer(({ url = '' }, response) => {
    if (url.endsWith('/tallship/control')) response.writeHead(412).end(JSON.stringify({ message }));
    else response.end(JSON.stringify({ Id: 'local-bridge', Swarm: { LocalNodeState: state } }));
  });
  await once(server.listen(path), 'listening');
  after(() => void server.close());
  return `unix://${path}`;
}

const worker = await withoutManager('active', 'this host is not a manager');
const locked = await withoutManager('locked', 'the manager is locked');
const working = `unix://${engine.socket}`;

for (const [name, first] of Object.entries({ worker, locked })) {
  test(`cluster commands pass over a ${name} host`, async () => {
    const hosts = `-H ${first},${working}`;
    assert.match((await runTsctl(`${hosts} network create ${name}`)).err, /warning: .*; using .*agent\.sock/);
    assert.ok(manager.all('NETWORK').some(({ spec }) => spec.name === name));
    assert.match((await runTsctl(`${hosts} network ls`)).out, new RegExp(name));
    assert.match((await runTsctl(`${hosts} inspect --type service web`)).out, /web-id/);
    assert.equal((await runTsctl(`${hosts} network create --local mine`)).out, 'local-bridge\n');
  });
}

test('a cluster without a working manager gets no local network by accident', async () => {
  writeFileSync(join(engine.directory, lockedFileName), 'the manager is locked');
  for (const flags of [`-H ${worker},${locked}`, `-H ${locked}`, '']) {
    const { code, err } = await runTsctl(`${flags} network create web`, { env: engine.env });
    assert.match(err, /the manager is locked/);
    assert.notEqual(code, 0);
  }
});

test('a single host without a manager gets a local network', async () => {
  assert.deepEqual(await runTsctl(`-H ${worker} network create web`), { code: 0, out: 'local-bridge\n', err: '' });
});

test('a command that opens a second connection stays with its manager', async () => {
  assert.doesNotMatch((await runTsctl(`-H ${working},${worker} network topology`)).err, /not a manager/);
});

test('an endpoint that fails again and again is reported once', async (t) => {
  const stderr = new PassThrough({ encoding: 'utf8' });
  const io = { clock: systemClock, stderr, env: {}, signal: t.signal };
  const remote = new Remote(
    { name: undefined, endpoints: [worker, working].map((url) => parseEndpoint(url)) },
    io as unknown as Io,
  );
  t.after(() => remote.close());
  for (let attempt = 0; attempt < 3; attempt++) (await remote.dialManager()).destroy();
  assert.match(String(stderr.read()), /^warning: [^\n]*not a manager[^\n]*\n$/);
});

test('a command that finds a leader after all has suggested no remedy', async (t) => {
  let refusals = 5;
  const isolated = await FakeManager.start({
    beforeCall() {
      if (refusals-- > 0) throw new AppError('noLeader', 'the managers have no quorum\nRun `tsctl cluster recover`');
    },
  });
  t.after(() => isolated.stop());
  const { code, err } = await runTsctl('secret ls', { env: isolated.env });
  assert.deepEqual([code, err], [0, 'waiting for a manager: the managers have no quorum\n']);
});

test('a command says what it waits for while a manager without a leader holds its call, but not if the call is only slow', async (t) => {
  const notice = "waiting for the managers' leader, which does not answer; `tsctl status` explains why\n";
  const run = async (hasLeader: boolean): Promise<unknown> => {
    const answered = Promise.withResolvers<void>();
    const manager = await FakeManager.start({
      methods: {
        async List({ kind }) {
          if (hasLeader && kind === 'CLUSTER') setTimeout(answered.resolve, 2500);
          else await answered.promise;
          return { objects: [] };
        },
      },
    });
    t.after(() => manager.stop());
    const { code, err } = await runTsctl('secret ls', { env: manager.env, onOutput: () => answered.resolve() });
    return [code, err];
  };
  assert.deepEqual(await Promise.all([run(false), run(true)]), [
    [0, notice],
    [0, ''],
  ]);
});
