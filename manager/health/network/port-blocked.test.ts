import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { NodeReportInput } from '../../../proto/gen/tallship/v1/NodeReport.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { startWithNodes } from '../../notifications/testing/nodes.ts';

interface State {
  /** The ports of the pool that have a listener. No port of the pool answers the probes. */
  readonly alsoOpen?: readonly number[];
  /** The nodes whose probe of b's port fails. */
  readonly blockedFrom?: readonly string[];
  /** The nodes that probe b's port. */
  readonly probers?: readonly string[];
  readonly hasVisitors?: boolean;
  readonly isListening?: boolean;
}

/** Runs `web` on node b with the published port 8080, and returns a function that keeps a state up and lists what it causes. */
async function start(t: TestContext, { isInternal = false, hasPool = false, capAdd = [] as string[] } = {}) {
  const notified = await startWithNodes(t);
  const { store, clock } = notified;
  await store.update((tx) => {
    const site = { protocol: 'TCP', mode: 'INGRESS', publishedPort: 8080, targetPort: 80 } as const;
    const ports = [site, ...(hasPool ? [{ ...site, publishedPort: 30_000, targetPort: 30_000, count: 10 }] : [])];
    tx.create('NETWORK', { id: 'n', spec: { name: 'back', internal: isInternal } });
    const spec = { name: 'web', replicas: 1, ports, task: { container: { capAdd }, networks: [{ network: 'n' }] } };
    tx.create('SERVICE', { id: 'web', specVersion: 1, spec, ports });
    const status = { state: 'RUNNING', healthy: true, atMs: clock.now() } as const;
    tx.create('TASK', {
      id: 't',
      serviceId: 'web',
      specVersion: 1,
      slot: 1,
      nodeId: 'b',
      desiredState: 'RUNNING',
      status,
    });
  });
  const visit = {
    source: { kind: 'external' },
    destination: { service: 'web' },
    via: 'published',
    port: 80,
    connections: 1,
  };
  return async (
    seconds: number,
    { blockedFrom = [], probers = ['a', 'b'], hasVisitors, isListening = true, alsoOpen = [] }: State,
  ) => {
    const seen = new Set<string>();
    for (let at = 0; at < seconds; at += 5) {
      for (const nodeId of probers) {
        const probe = { nodeId: 'b', [blockedFrom.includes(nodeId) ? 'blockedPorts' : 'openPorts']: [8080] };
        const portProbes = [probe, ...(hasPool ? [{ nodeId: 'b', blockedPorts: [30_000, 30_001] }] : [])];
        const closed = { service: 'web', openPorts: [...(isListening ? [80] : []), ...alsoOpen] };
        const audit = { portProbes, closedPorts: isListening && !hasPool ? [] : [closed] };
        const report: NodeReportInput = { nodeId, audit, flows: hasVisitors && nodeId === 'b' ? [visit] : [] };
        notified.reports.notify(decode('NodeReport', encode('NodeReport', report)));
      }
      await clock.advance(5000);
      for (const { kind, severity, cause, command } of [...notified.problems(), ...notified.risks()])
        if (kind === 'port-blocked') seen.add(`${severity}: ${cause}: ${command}`);
    }
    return [...seen].join('\n');
  };
}

test("a service that may change its container's routes is a suspect too", async (t) => {
  const hold = await start(t, { capAdd: ['NET_ADMIN'] });
  await hold(60, { hasVisitors: true });
  assert.match(await hold(70, { blockedFrom: ['a'] }), /, or the routes or the firewall that the service sets/);
});

test('a port that closes is a problem if its steady visitors stop, and ends when it opens', async (t) => {
  const hold = await start(t);
  assert.equal(await hold(60, { hasVisitors: true }), '');
  assert.equal(
    await hold(70, { blockedFrom: ['a'] }),
    'warning: node a cannot connect to b:8080, and its visitors have stopped arriving; a firewall may block 8080/tcp: tsctl network trace a b:8080',
  );
  assert.equal(await hold(20, {}), '');
});

test('a port that is closed only to the nodes is not listed once a visitor has got through', async (t) => {
  const hold = await start(t);
  await hold(60, { hasVisitors: true });
  assert.equal(await hold(60, { blockedFrom: ['a'], hasVisitors: true }), '');
  assert.equal(await hold(1800, { blockedFrom: ['a'] }), '');
});

test('a closed port without visitors is only a risk, whether or not it was ever open', async (t) => {
  const hold = await start(t);
  assert.match(await hold(120, { blockedFrom: ['a'] }), /^risk: .*whether visitors can is unknown[^\n]*$/);
  await hold(20, {});
  assert.match(await hold(120, { blockedFrom: ['a'] }), /^risk: [^\n]*$/);
});

test('a node that stops reaching its own port has a problem, unless another node reaches it', async (t) => {
  const hold = await start(t);
  await hold(20, {});
  assert.equal(await hold(60, { blockedFrom: ['b'] }), '');
  assert.match(
    await hold(90, { blockedFrom: ['b'], probers: ['b'] }),
    /^warning: node b cannot connect to its own port 8080/,
  );
});

test('a task that does not listen is left to port-closed', async (t) => {
  const hold = await start(t);
  await hold(60, { hasVisitors: true });
  assert.equal(await hold(120, { blockedFrom: ['a', 'b'], isListening: false }), '');
});

test('ports that are opened on demand do not count as blocked, and hide no port that is', async (t) => {
  const hold = await start(t, { hasPool: true });
  assert.equal(await hold(120, {}), '');
  assert.match(await hold(120, { blockedFrom: ['a'] }), /^risk: node a cannot connect to b:8080[^\n]*$/);
});

test('a port of a range is blocked if it has a listener, even beside a closed port', async (t) => {
  const hold = await start(t, { hasPool: true });
  for (const isListening of [true, false])
    assert.match(
      await hold(120, { alsoOpen: [30_001], isListening }),
      /^risk: node a cannot connect to b:30001[^\n]*$/,
    );
  await hold(20, {});
  assert.equal(await hold(120, {}), '');
});

test('the cause is no firewall if the service has only internal networks', async (t) => {
  const hold = await start(t, { isInternal: true });
  assert.match(
    await hold(120, { blockedFrom: ['a', 'b'] }),
    /^risk: its networks \(back\) are all internal, .*: tsctl service inspect --pretty web$/,
  );
});
