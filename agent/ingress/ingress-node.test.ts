/** Which replicas get requests, from the counters of a real HAProxy to the servers that the agent gives it. */
import assert from 'node:assert/strict';
import { createServer, type Server } from 'node:http';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { createLog, Notifier, systemClock } from '../../proto/base/index.ts';
import type { IngressServer } from '../../proto/gen/tallship/v1/IngressServer.ts';
import { inOwnMounts } from '../../proto/testing/own-mounts.ts';
import { pollUntil } from '../host/index.ts';
import { noDeadLinks } from '../network/paths/dead-links.ts';
import { IngressNode, type IngressNodeOptions } from './ingress-node.ts';
import { proxyFiles } from './proxy/index.ts';
import { listWorkers } from './proxy/runtime-api.ts';
import { configOf, serviceOf } from './proxy/testing/configs.ts';
import { send, skip, TestNode } from './proxy/testing/test-node.ts';

const options = { skip, timeout: 120_000 };
/** The timeout is shorter than the period after which the agent applies its configuration anyway. */
const pollOptions = { periodMs: 50, timeoutMs: 20_000 };
const requestsPerReading = 40;

/** A host network in which the proxy's namespace exists already, and needs no overlay. */
function networkWith(namespace: string): IngressNodeOptions['network'] {
  return {
    model: {
      nodeId: 'own',
      nodes: [],
      deadLinks: noDeadLinks,
      detours: [],
      sandboxes: new Map(),
      changes: { state: new Notifier(), cluster: new Notifier() },
    },
    namespacePath: () => namespace,
    isAlive: () => true,
    sandbox: () => undefined,
    tearDown: async () => undefined,
  } as unknown as IngressNodeOptions['network'];
}

/** A site with the replicas `a`, `b` and `c`. Those in `failing` fail the visitors' requests, but still pass the probe. */
async function startSite(t: TestContext) {
  const node = await TestNode.create();
  // The time moves only when the test says so. The timers are real, because they wait for HAProxy.
  let nowMs = systemClock.now();
  const ingress = new IngressNode({
    runDirectory: node.directory,
    stateDirectory: node.directory,
    // Version 0 of a configuration is never saved.
    savedPath: join(node.directory, 'saved'),
    keyring: {} as IngressNodeOptions['keyring'],
    network: networkWith(node.namespace),
    isSick: () => false,
    ownTasks: () => [],
    clock: { ...systemClock, now: () => nowMs },
    log: createLog({ component: 'test', level: 'silent' }),
    onChange: () => undefined,
  });
  t.after(() => ingress.remove());
  t.after(() => node[Symbol.asyncDispose]());
  const failing = new Set<string>();
  const apps = new Map<string, Server>();
  const servers: IngressServer[] = [];
  for (const id of ['a', 'b', 'c']) {
    const app = createServer(({ url }, response) =>
      response.writeHead(url === '/cart' && failing.has(id) ? 500 : 200).end(id),
    );
    apps.set(id, app);
    servers.push(await node.listen('web', id, app));
  }
  const serve = (...ids: string[]): void => {
    const services = [serviceOf('web', ['shop.test'], { https: false, redirect: false })];
    const config = configOf({ services, servers: servers.filter(({ id }) => ids.includes(id)) });
    ingress.serve({ version: 0, config, networks: [] });
  };
  /** Sends requests, lets the agent read the counters, and returns the different answers. */
  const visit = async (): Promise<string> => {
    const answers = new Set<string>();
    for (let sent = 0; sent < requestsPerReading; sent += 1) {
      const { status, body } = await send('http://shop.test/cart');
      answers.add(`${apps.has(body) ? body : 'proxy'} ${status}`);
    }
    await ingress.requests.counter.read();
    return [...answers].toSorted().join(', ');
  };
  /** Visits until the answers are the expected ones, and checks that they stay so. */
  const expectAnswers = async (expected: string): Promise<void> => {
    await pollUntil(systemClock, pollOptions, async () => (await visit()) === expected);
    for (let reading = 0; reading < 4; reading += 1) assert.equal(await visit(), expected);
  };
  serve('a', 'b', 'c');
  await pollUntil(systemClock, pollOptions, () => ingress.status().serving);
  await expectAnswers('a 200, b 200, c 200');
  return { ingress, node, failing, apps, serve, expectAnswers, advance: (durationMs: number) => (nowMs += durationMs) };
}

if (inOwnMounts(import.meta.filename)) {
  test('a proxy that hangs is reported soon after its counters cannot be read', options, async (t) => {
    const { ingress, node, advance } = await startSite(t);
    const files = proxyFiles(join(node.directory, 'ingress'));
    const { current: pid = assert.fail() } = await listWorkers(files);
    process.kill(pid, 'SIGSTOP');
    try {
      await ingress.requests.counter.read();
      const isReported = await pollUntil(systemClock, pollOptions, () => {
        advance(2 * pollOptions.periodMs);
        return ingress.status().error !== '';
      });
      assert.ok(isReported);
    } finally {
      process.kill(pid, 'SIGCONT');
    }
  });

  test('a replica that fails while its peers succeed gets no requests, until it has recovered', options, async (t) => {
    const { failing, expectAnswers, advance } = await startSite(t);
    failing.add('a');
    await expectAnswers('b 200, c 200');
    failing.clear();
    advance(15_000);
    await expectAnswers('a 200, b 200, c 200');
  });

  test('a failing replica gets the requests again when its peers are removed', options, async (t) => {
    const { failing, serve, expectAnswers } = await startSite(t);
    failing.add('a').add('b');
    await expectAnswers('c 200');
    serve('a');
    await expectAnswers('a 500');
  });

  test('a failing replica gets the requests again when its peers stop listening', options, async (t) => {
    const { failing, apps, expectAnswers } = await startSite(t);
    failing.add('a');
    await expectAnswers('b 200, c 200');
    for (const id of ['b', 'c']) apps.get(id)?.close().closeAllConnections();
    await expectAnswers('a 500');
  });
}
