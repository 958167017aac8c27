import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FakeEngine } from '../../testing/fake-engine.ts';
import { FakeManager } from '../../testing/fake-manager.ts';
import { runTsctl } from '../../testing/run-tsctl.ts';

test('volume inspect shows the labels in effect, and without a manager those from the creation', async (t) => {
  const created = { team: 'a', 'tallship.backup': 'false' };
  const engine = await FakeEngine.start({ 'GET /volumes/data': { Name: 'data', Labels: created } });
  const copies = [{ source: 'data', status: 'active', protection: { labels: { 'tallship.copies': '2' } } }];
  const manager = await FakeManager.start({ methods: { ListVolumes: async () => ({ copies }) } });
  t.after(() => Promise.all([engine.stop(), manager.stop()]));
  const labelsWith = async (env: Record<string, string>): Promise<unknown> =>
    JSON.parse((await runTsctl('volume inspect data', { env })).out)[0].Labels;
  assert.deepEqual(await labelsWith(engine.env), created);
  const inEffect = await labelsWith({ ...manager.env, TALLSHIP_AGENT_SOCKET: engine.socket });
  assert.deepEqual(inEffect, { team: 'a', 'tallship.copies': '2' });
});

test('volume ls tells a user at a terminal that other nodes have more volumes', async (t) => {
  const engine = await FakeEngine.start({ 'GET /volumes': { Volumes: [{ Name: 'here', Driver: 'local' }] } });
  const copies = ['here', '/srv/bind'].map((source) => ({ source, status: 'active' }));
  const manager = await FakeManager.start({ methods: { ListVolumes: async () => ({ copies }) } });
  t.after(() => Promise.all([engine.stop(), manager.stop()]));
  const env = { ...manager.env, TALLSHIP_AGENT_SOCKET: engine.socket };
  const noteOf = async (line: string, terminal = true): Promise<string> =>
    (await runTsctl(line, { env, terminal })).err;
  assert.equal(await noteOf('volume ls'), '');
  copies.push({ source: 'there', status: 'active' });
  assert.match(await noteOf('volume ls'), /^note: other nodes have more volumes; .*`tsctl volume ls --cluster`\n$/);
  assert.equal(await noteOf('volume ls', false), '');
  for (const flag of ['-q', '-o json', '--filter name=here']) assert.equal(await noteOf(`volume ls ${flag}`), '');
});
