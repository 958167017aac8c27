import assert from 'node:assert/strict';
import { test } from 'node:test';
import { interfaceNameOption } from '../../proto/model/network/interface-name.ts';
import { FakeEngine } from '../testing/fake-engine.ts';
import { runTsctl } from '../testing/run-tsctl.ts';

test('an agent that would ignore an interface name is not asked for one', async (t) => {
  const engine = await FakeEngine.start({ 'GET /info': {} });
  t.after(() => engine.stop());
  const option = `${interfaceNameOption}=lan`;
  for (const line of [
    `run -d --network name=n,driver-opt=${option} box`,
    `network connect --driver-opt ${option} n c1`,
  ])
    assert.match((await runTsctl(line, { env: engine.env })).err, /too old to name interfaces/);
  assert.deepEqual(
    engine.requests.filter(({ method }) => method === 'POST'),
    [],
  );
});
