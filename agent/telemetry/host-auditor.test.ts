import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { VirtualClock } from '../../proto/base/index.ts';
import type { NodeAudit } from '../../proto/gen/tallship/v1/NodeAudit.ts';
import type { NodeReport, NodeReportInput } from '../../proto/gen/tallship/v1/NodeReport.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { ListenerHistory } from '../network/index.ts';
import { HostAuditor, takenAddresses, type AuditedHost } from './host-auditor.ts';

const reportOf = (input: NodeReportInput): NodeReport => decode('NodeReport', encode('NodeReport', input));

const quiet = reportOf({ paths: [{ peerNodeId: 'b', state: 'up' }] });

function start(host: Partial<AuditedHost>) {
  const clock = new VirtualClock();
  const defaults: AuditedHost = {
    nodeId: () => 'a',
    examinations: () => 0,
    kernelTables: () => [],
    networkFaults: async () => [],
    publishers: () => [],
    listenerHistory: new ListenerHistory(),
    probeProxy: () => assert.fail('a node without a proxy probes nothing'),
    publishedPorts: () => [],
    answers: () => assert.fail('a node without published ports probes nothing'),
    examine: async () => [],
    dockerCopies: async () => [],
  };
  const auditor = new HostAuditor({ ...defaults, ...host }, clock);
  return async (periods: number, report = quiet, runsProxy = false): Promise<NodeAudit | undefined> => {
    for (let period = 0; period < periods; period += 1) {
      await clock.advance(30_000);
      auditor.next({ ...report, runsProxy });
      for (let turn = 0; turn < 4; turn += 1) await setImmediate();
    }
    return auditor.next({ ...report, runsProxy });
  };
}

test('the expensive checks are rare, and run sooner after a symptom, a request or a finding', async () => {
  let [runs, examinations] = [0, 0];
  let faults: string[] = [];
  const networkFaults = async (): Promise<string[]> => {
    runs += 1;
    return faults;
  };
  const wait = start({ examinations: () => examinations, networkFaults });
  assert.equal((await wait(30))?.error, '');
  assert.equal(runs, 1);
  await wait(30, reportOf({ flows: [{ refused: 1 }] }));
  assert.equal(runs, 5);
  [examinations, faults] = [1, ['drift']];
  assert.deepEqual((await wait(1))?.networkFaults, ['drift']);
  faults = [];
  assert.deepEqual((await wait(1))?.networkFaults, []);
});

test('an audit has crowded tables, closed ports and confirmed proxy probes', async () => {
  let overflows = 7;
  const wait = start({
    kernelTables: () => [{ name: 'conntrack', entries: 90, limit: 100, sysctl: 'max', overflows }],
    publishers: () => [
      {
        service: 'web',
        containerId: 'c',
        ports: [{ targetPort: 80 }],
        listeners: () => [{ port: 80, loopback: true }],
      },
    ],
    probeProxy: async () => [443],
  });
  const first = await wait(1, quiet, true);
  assert.deepEqual(
    [first?.tables[0]?.isFull, first?.proxyProbes, first?.closedPorts[0]?.loopbackPorts],
    [false, [], [80]],
  );
  overflows += 1;
  const second = await wait(1, quiet, true);
  assert.deepEqual([second?.tables[0]?.isFull, second?.proxyProbes], [true, [{ nodeId: 'b', blockedPorts: [443] }]]);
});

/** A container of the service `app`, whose listeners are those that `open` has at the time. */
const publisher = (containerId: string, targetPort: number, count: number, open: number[]) => ({
  service: 'app',
  containerId,
  ports: [{ targetPort, count }],
  listeners: mock.fn(() => open.map((port) => ({ port, loopback: false }))),
});

test('listeners that were on all ports of a range are remembered, and read again only after a symptom', async () => {
  const open = [9090];
  const app = publisher('c', 8080, 3, open);
  const wait = start({ publishers: () => [app] });
  await wait(2);
  open.push(8080, 8081, 8082);
  assert.deepEqual([(await wait(10))?.closedPorts, app.listeners.mock.callCount()], [[], 4]);
  open.length = 2;
  const [closed] = (await wait(1, reportOf({ flows: [{ refused: 1 }] })))?.closedPorts ?? [];
  assert.deepEqual(closed?.openPorts, [9090, 8080]);
  assert.deepEqual(closed?.lastingPorts, [9090, 8080, 8081, 8082]);
});

test("a listener that is opened for a client does not last, whether at the container's start or for long", async () => {
  const open = [21, 22];
  const wait = start({ publishers: () => [publisher('c', 21, 10, open)] });
  await wait(1);
  open[1] = 23;
  assert.deepEqual((await wait(10))?.closedPorts[0]?.lastingPorts, [21]);
});

test('a replica with idle ports does not hide one with a fault', async () => {
  const replicas = [publisher('a', 21, 10, [21]), publisher('b', 21, 10, []), publisher('c', 21, 10, [21])];
  const audit = await start({ publishers: () => replicas })(1);
  assert.deepEqual(
    audit?.closedPorts.map(({ containerId }) => containerId),
    ['b'],
  );
});

test('only an error that repeats is reported', async () => {
  const wait = start({ kernelTables: () => assert.fail('unreadable') });
  assert.equal((await wait(1))?.error, '');
  assert.match((await wait(1))?.error ?? '', /unreadable/);
});

test('flows that cannot be recorded are an error, because their failures would go unnoticed', async () => {
  const audit = await start({})(2, reportOf({ flowWarning: 'the kernel lacks nft_ct' }));
  assert.equal(audit?.error, 'it cannot record flows: the kernel lacks nft_ct');
});

test('an address that was added inside a container is a fault only if another container has it', () => {
  const container = (id: string, addresses: string[]) => ({
    id,
    name: id,
    devices: [{ name: 'eth0', networkId: 'n', mac: '', up: true, addresses }],
    unassignedAddresses: addresses.slice(1),
  });
  const containers = [container('x', ['10.0.0.2/24', '10.0.0.3/24', '10.0.0.9/24']), container('y', ['10.0.0.3/24'])];
  assert.deepEqual(takenAddresses({ containers, networks: [] }), [
    'duplicate address 10.0.0.3: another container has it, and it was also added inside x',
  ]);
});
