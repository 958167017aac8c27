import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { VirtualClock } from '../../proto/base/index.ts';
import type { NodeAudit } from '../../proto/gen/tallship/v1/NodeAudit.ts';
import type { NodeReport, NodeReportInput } from '../../proto/gen/tallship/v1/NodeReport.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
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
      { service: 'web', containerId: 'c', ports: [80], listeners: () => [{ port: 80, loopback: true }] },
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
