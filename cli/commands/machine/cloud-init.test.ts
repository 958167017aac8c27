import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { FakeManager } from '../../testing/fake-manager.ts';
import { runTsctl, type Outcome } from '../../testing/run-tsctl.ts';

const manager = await FakeManager.start();
after(() => manager.stop());
manager.put('CLUSTER', { workerToken: 'TSTKN-1-abc' });

function render(mirror: string): Promise<Outcome> {
  const env = { ...manager.env, TALLSHIP_NATS_MIRROR: mirror };
  return runTsctl(`machine cloud-init --url http://127.0.0.1:1/t.tgz --archive ${import.meta.filename}`, { env });
}

test("the user data gives the client's mirror of nats-server to the installer", async () => {
  const { out, err } = await render('http://127.0.0.1:1/a b');
  assert.match(out, /export TALLSHIP_NATS_MIRROR='http:\/\/127.0.0.1:1\/a b'\n.*tallship\/install/s);
  assert.doesNotMatch(err, /warning/);
  assert.match((await render('')).out, /^#cloud-config(?!.*MIRROR)/s);
});

test('a mirror that is no URL is refused, and one with a login gets a warning', async () => {
  assert.partialDeepStrictEqual(await render('nats'), { code: 2, out: '' });
  assert.match((await render('http://me:secret@127.0.0.1:1')).err, /warning: the user data contains the login/);
});
