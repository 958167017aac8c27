/** The master's behaviour at a reload differs between versions of HAProxy. */
import assert from 'node:assert/strict';
import { existsSync, rmSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { systemClock, type Clock } from '../../../proto/base/index.ts';
import type { IngressConfig } from '../../../proto/gen/tallship/v1/IngressConfig.ts';
import { inOwnMounts } from '../../../proto/testing/own-mounts.ts';
import { installOnDemand, skipUnless } from '../../../proto/testing/requirements.ts';
import { pollUntil } from '../../host/index.ts';
import { describeWorker } from './runtime-api.ts';
import { configOf, serviceOf } from './testing/configs.ts';
import { openWebSocket, reached, send, skip, TestNode, type TestTask } from './testing/test-node.ts';

/** Time stands still, and only the short timers of polls fire, so a test cannot pass by reaching a timeout. */
const withoutTimeouts: Clock = {
  now: () => 0,
  after: (delayMs, callback) => (delayMs < 1000 ? systemClock.after(delayMs, callback) : () => undefined),
};

function routing(domain: string, { server }: TestTask): IngressConfig {
  return configOf({ services: [serviceOf('web', [domain])], servers: [server] });
}

/** Replaces the node's agent with one whose next reload fails, because a file vanishes after `haproxy -c` has read it. */
async function failReload(node: TestNode, config: IngressConfig): Promise<void> {
  let isBroken = true;
  await node.proxy.stop();
  node.proxy = node.newProxy({
    clock: withoutTimeouts,
    onWorker: async () => {
      if (isBroken) rmSync(node.files.routesMap);
    },
  });
  await assert.rejects(node.proxy.apply(config), /HAProxy did not reload: .*routes\.map/);
  isBroken = false;
}

function testReloads(directory: string | undefined): void {
  const { PATH = '' } = process.env;
  before(() => void (process.env['PATH'] = directory === undefined ? PATH : `${directory}:${PATH}`));
  after(() => void (process.env['PATH'] = PATH));

  test('reports a failed reload without waiting, keeps serving, and reloads afterwards', async () => {
    await using node = await TestNode.create();
    const task = await node.startTask('web', 'a');
    await node.proxy.apply(routing('old.test', task));
    const master = node.masterPid();
    using socket = await openWebSocket('ws://old.test/');
    for (let round = 0; round < 2; round++) await failReload(node, routing('new.test', task));
    assert.deepEqual([await reached('http://old.test/'), node.proxy.status().serving], ['a', true]);
    await node.proxy.apply(routing('new.test', task));
    assert.deepEqual([await reached('http://new.test/'), await socket.ping(), node.masterPid()], ['a', 'a', master]);
  });

  test('stops after a failed reload, with its old workers', async () => {
    await using node = await TestNode.create();
    const task = await node.startTask('web', 'a');
    await node.proxy.apply(routing('old.test', task));
    using socket = await openWebSocket('ws://old.test/');
    await node.proxy.apply(routing('new.test', task));
    await failReload(node, routing('newest.test', task));
    await node.proxy.remove();
    await socket.closed;
    await assert.rejects(send('http://new.test/'), /ECONNREFUSED/);
  });

  test('still reloads after many questions to a worker that has exited', async () => {
    await using node = await TestNode.create();
    const task = await node.startTask('web', 'a');
    await node.proxy.apply(routing('old.test', task));
    // The master knows no worker with this PID either.
    const { pid } = process;
    for (let count = 0; count < 500; count++) assert.equal((await describeWorker(node.files, pid)).accepts, false);
    await node.proxy.apply(routing('new.test', task));
    assert.equal(await reached('http://new.test/'), 'a');
  });

  test('takes turns with an agent that reloads by signal, as 0.4.0 does, and keeps connections', async () => {
    await using node = await TestNode.create();
    const task = await node.startTask('web', 'a');
    await node.proxy.apply(routing('r0.test', task));
    using socket = await openWebSocket('ws://r0.test/');
    for (const domain of ['r1.test', 'r2.test']) {
      const previous = (await node.workers()).current;
      await node.proxy.stop();
      process.kill(node.masterPid(), 'SIGUSR2');
      const isReplaced = async (): Promise<boolean> => {
        const { current } = await node.workers();
        return current !== undefined && current !== previous && (await describeWorker(node.files, current)).accepts;
      };
      assert.ok(
        await pollUntil(systemClock, { periodMs: 20, timeoutMs: 60_000 }, () => isReplaced().catch(() => false)),
      );
      node.proxy = node.newProxy();
      await node.proxy.apply(routing(domain, task));
      assert.deepEqual([await reached(`http://${domain}/`), await socket.ping()], ['a', 'a']);
    }
  });
}

// Install it before the tests move to a namespace without a network.
const withoutForky = skip || installOnDemand('haproxy-forky');

if (inOwnMounts(import.meta.filename)) {
  const timeout = 120_000;
  describe("this host's HAProxy", { skip, timeout }, () => testReloads(undefined));
  for (const suite of ['trixie', 'forky']) {
    const directory = `/var/cache/tallship-test/haproxy-${suite}/bin`;
    const skipSuite =
      (suite === 'forky' ? withoutForky : skip) || skipUnless(existsSync(directory), 'run test/install-programs');
    describe(`HAProxy of Debian ${suite}`, { skip: skipSuite, timeout }, () => testReloads(directory));
  }
}
