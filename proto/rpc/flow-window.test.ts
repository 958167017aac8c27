import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { test } from 'node:test';
import { flowWindowBytes } from './flow-window.ts';
import { serve } from './index.ts';

test('a server announces the wide window, for each stream and for the connection', async (t) => {
  const server = await serve({ address: '127.0.0.1:0', services: {}, onError: assert.fail });
  const session = connect(`http://127.0.0.1:${server.port}`);
  t.after(() => server.stop(0).then(() => session.destroy()));
  await once(session, 'remoteSettings');
  await new Promise((resolve) => session.ping(resolve));
  assert.equal(session.remoteSettings.initialWindowSize, flowWindowBytes);
  assert.equal(session.state.remoteWindowSize, flowWindowBytes);
});
