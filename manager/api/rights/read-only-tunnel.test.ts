import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readOnlyRequest, readOnlyTunnel } from './read-only-tunnel.ts';

async function forwarded(address: string, ...chunks: string[]): Promise<string> {
  const empty = { data: Buffer.alloc(0), end: false, error: '' };
  const tunnel = await readOnlyTunnel({
    write: () => assert.fail('nothing is sent to the client'),
    async *[Symbol.asyncIterator]() {
      yield { ...empty, target: { node: 'n1', address } };
      for (const chunk of chunks) yield { ...empty, data: Buffer.from(chunk) };
    },
  });
  let text = '';
  for await (const { data } of tunnel) text += Buffer.from(data).toString();
  return text;
}

test('denies changes, exec, files and tokens', () => {
  for (const line of [
    'POST /v1.50/containers/a/exec',
    'DELETE /volumes/data',
    'POST /tallship/control',
    'POST /content/preview',
    'GET /swarm',
    'GET /swarm/unlockkey',
    'GET /containers/a/archive?path=/json',
    'GET /containers/a/export',
    'GET /containers/a/attach/ws',
    'GET /containers/a/top',
    'GET /images/get',
    'GET /images/a/json/get',
    'GET /images/../swarm#/json',
    'GET //nodes/swarm',
  ]) {
    assert.throws(() => readOnlyRequest(`${line} HTTP/1.1\r\n\r\n`), { code: 'forbidden' }, line);
  }
});

test('forwards one request, without its headers or anything that follows it', async () => {
  const more = 'DELETE /volumes/data HTTP/1.1\r\n\r\n';
  assert.equal(
    await forwarded('', 'GET /v1.50/contai', `ners/json?all=1 HTTP/1.1\r\nUpgrade: tcp\r\n\r\n${more}`, more),
    'GET /v1.50/containers/json?all=1 HTTP/1.1\r\nHost: tallship\r\nConnection: close\r\n\r\n',
  );
});

test('rejects port forwarding and incomplete requests', async () => {
  await assert.rejects(forwarded('task:t1:80', 'GET /info HTTP/1.1\r\n\r\n'), { code: 'forbidden' });
  await assert.rejects(forwarded('', 'GET /info'), { code: 'invalid' });
  await assert.rejects(forwarded('', 'hello\r\n\r\n'), { code: 'invalid' });
});

test('leaves the role check to an agent that enforces roles, but never forwards a change', () => {
  assert.match(readOnlyRequest('GET /swarm HTTP/1.1\r\n\r\n', true), /^GET \/swarm .*\r\ntallship-read-only: 1\r\n/s);
  assert.throws(() => readOnlyRequest('DELETE /volumes/data HTTP/1.1\r\n\r\n', true), { code: 'forbidden' });
});
