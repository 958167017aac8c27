import assert from 'node:assert/strict';
import { request } from 'node:http';
import { json } from 'node:stream/consumers';
import { test } from 'node:test';
import { inOwnMounts } from '../../proto/testing/own-mounts.ts';
import { startEngine } from './testing/test-engine.ts';

if (inOwnMounts(import.meta.filename)) {
  test('on cgroup v2, create and update warn of v1-only limits and of labels that do nothing', async (t) => {
    const engine = await startEngine('2');
    t.after(() => engine.close());
    const warningsOf = async (path: string, body: object): Promise<string> => {
      const options = {
        socketPath: engine.socketPath,
        method: 'POST',
        path,
        headers: { 'content-type': 'application/json' },
      };
      const answer = await new Promise((resolve) =>
        request(options, (response) => resolve(json(response))).end(JSON.stringify(body)),
      );
      return String(Object(answer).Warnings);
    };
    const HostConfig = { MemorySwappiness: 0, OomKillDisable: true };
    assert.match(
      await warningsOf('/containers/create?name=db', { Image: 'box', HostConfig }),
      /swappiness.*OOM killer/,
    );
    assert.match(await warningsOf('/containers/db/update', { CpuRealtimePeriod: 100_000 }), /real-time CPU limits/);
    const unset = { MemorySwappiness: -1, OomKillDisable: false };
    assert.equal(await warningsOf('/containers/create', { Image: 'box', HostConfig: unset }), '');
    const Labels = { 'tallship.allow-from': 'web' };
    assert.match(
      await warningsOf('/containers/create', { Image: 'box', Labels }),
      /has no effect on a container; put it on the service/,
    );
  });
}
