import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { VolumeCopyInput } from '../../../proto/gen/tallship/v1/VolumeCopy.ts';
import { FakeEngine } from '../../testing/fake-engine.ts';
import { FakeManager } from '../../testing/fake-manager.ts';
import { runTsctl } from '../../testing/run-tsctl.ts';
import { serveTunnel } from '../../testing/serve-tunnel.ts';

const used = { source: 'old', nodeId: 'n1', hostname: 'h1', status: 'unassigned' };
const unused = (...warnings: string[]): VolumeCopyInput => ({ ...used, leftover: { kind: 'unused', warnings } });

/** The managers give `answers` in turn, and then keep to the last one. */
async function start(
  t: TestContext,
  answers: VolumeCopyInput[],
  usage: object = {},
): Promise<{ env: Record<string, string>; isRemoved: () => boolean }> {
  const engine = await FakeEngine.start({
    'GET /tallship/leftover': { sizeBytes: 2000, containers: [], ...usage },
    'DELETE /volumes/old': {},
    'DELETE /tallship/leftover': {},
  });
  const manager = await FakeManager.start({
    onTunnel: (stream) => serveTunnel(stream, { h1: engine, n1: engine }),
    methods: { ListVolumes: async () => ({ copies: answers.length > 1 ? answers.splice(0, 1) : answers }) },
  });
  t.after(() => Promise.all([manager.stop(), engine.stop()]));
  manager.put('NODE', { id: 'n1', description: { hostname: 'h1' }, status: { state: 'READY' } });
  const removals = ['DELETE /volumes/old', 'DELETE /tallship/leftover'];
  return { env: manager.env, isRemoved: () => removals.some((request) => engine.received(request) !== undefined) };
}

test('a volume that a standalone container mounts is neither listed nor removed as a leftover', async (t) => {
  const { env, isRemoved } = await start(t, [unused()], { containers: ['tool'] });
  assert.equal((await runTsctl('volume ls --leftover -q', { env })).out, '');
  assert.match((await runTsctl('volume rm --leftover --yes', { env })).err, /nothing to remove/);
  assert.match((await runTsctl('volume rm --leftover old', { env })).err, /container tool on h1 mounts it/);
  assert.equal(isRemoved(), false);
});

test('a directory of an older agent is removed only by name, and with a warning', async (t) => {
  const { env, isRemoved } = await start(t, [{ ...used, source: '/srv/media', leftover: { kind: 'stale' } }]);
  assert.match((await runTsctl('volume ls --leftover -o json', { env })).out, /no record of creating it/);
  assert.match(
    (await runTsctl('volume rm --leftover --yes', { env })).err,
    /keeping .*no record of creating it[^]*nothing to remove/,
  );
  assert.equal(isRemoved(), false);
  assert.match((await runTsctl('volume rm --yes /srv/media', { env })).err, /warning: .*no record of creating it/);
  assert.equal(isRemoved(), true);
});

test("an unused directory is removed by its own name, but not by its operation's ID", async (t) => {
  const leftover = { kind: 'unused', operation: { id: 'deploy1' } };
  const { env, isRemoved } = await start(t, [{ ...used, source: '/srv/export', leftover }], { owner: 'cluster' });
  const { err } = await runTsctl('volume rm --leftover --yes deploy1', { env });
  assert.equal(isRemoved(), false);
  const advice = /to remove it, run `tsctl (.*)`/.exec(err)?.[1] ?? assert.fail(err);
  await runTsctl(`${advice} --yes`, { env });
  assert.equal(isRemoved(), true);
});

test('a leftover is kept if something has begun to need it since it was shown', async (t) => {
  for (const later of [used, unused('revision 3 of stack shop needs it')]) {
    const { env, isRemoved } = await start(t, [unused(), later]);
    assert.match((await runTsctl('volume rm --leftover --yes', { env })).err, /is now needed, so it was kept/);
    assert.equal(isRemoved(), false);
  }
});

test('on a terminal, the user decides about a leftover that a rollback needs', async (t) => {
  const { env, isRemoved } = await start(t, [unused('revision 3 of stack shop needs it')]);
  for (const stdin of ['n\n', 'y\n']) {
    const { err } = await runTsctl('volume rm --leftover old', { env, stdin, interactive: true });
    assert.match(err, /revision 3 of\s+stack\s+shop.*Continue\?/s);
    assert.equal(isRemoved(), stdin === 'y\n');
  }
});

test('volume rm on a node warns of a rollback that needs the volume, and does not ask', async (t) => {
  const { env, isRemoved } = await start(t, [unused('revision 3 of stack shop needs it')]);
  assert.match((await runTsctl('--node h1 volume rm old', { env })).err, /^warning: volume old on h1: revision 3/);
  assert.equal(isRemoved(), true);
});

test('a stale copy is removed before the unused one that has replaced it', async (t) => {
  const routes = { 'GET /tallship/leftover': { sizeBytes: 2000, containers: [] }, 'DELETE /volumes/old': {} };
  const [h1, h2] = [await FakeEngine.start(routes), await FakeEngine.start(routes)];
  const stale = (...warnings: string[]): VolumeCopyInput => ({
    source: 'old',
    nodeId: 'n2',
    hostname: 'h2',
    status: 'stale',
    leftover: { kind: 'stale', warnings },
  });
  const isGone = (engine: FakeEngine): boolean => engine.received('DELETE /volumes/old') !== undefined;
  const manager = await FakeManager.start({
    onTunnel: (stream) => serveTunnel(stream, { h1, n1: h1, h2, n2: h2 }),
    methods: {
      ListVolumes: async () => ({ copies: isGone(h1) ? [stale('it may be the only copy')] : [unused(), stale()] }),
    },
  });
  t.after(() => Promise.all([manager.stop(), h1.stop(), h2.stop()]));
  for (const n of [1, 2])
    manager.put('NODE', { id: `n${n}`, description: { hostname: `h${n}` }, status: { state: 'READY' } });
  const { code, err } = await runTsctl('volume rm --leftover --yes', { env: manager.env });
  assert.deepEqual([code, isGone(h1), isGone(h2)], [0, true, true], err);
});
