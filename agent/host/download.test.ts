import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { download } from './download.ts';

type Answer = (response: ServerResponse) => unknown;

async function get(t: TestContext, ...answers: Answer[]): Promise<string> {
  const server = createServer((_, response) => void answers.shift()?.(response));
  t.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return text((await download(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`)).body);
}

const cutOff: Answer = (response) => response.write('abc', () => setTimeout(() => response.destroy(), 200));

test('a download survives a reset, a busy server and a connection that is lost midway', async (t) => {
  assert.equal(
    await get(
      t,
      (one) => one.destroy(),
      (one) => one.writeHead(503).end(),
      cutOff,
      (one) => one.end('abcdef'),
    ),
    'abcdef',
  );
});

test('a download never joins two versions of a file', async (t) => {
  for (const next of ['xyzdef', 'ab'])
    await assert.rejects(
      get(t, cutOff, (one) => one.end(next)),
      /has changed/,
    );
});

test("a refused download gives the server's reason, without control characters", async (t) => {
  const answer: Answer = (one) => one.writeHead(403).end('<Error><Message>Request\u001Bhas expired</Message></Error>');
  await assert.rejects(get(t, answer), /cannot fetch http.*: HTTP 403: Request has expired$/);
});
