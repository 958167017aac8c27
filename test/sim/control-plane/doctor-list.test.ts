/** Whatever `doctor` can find, the leader's list finds too. These tests fail for a check or a finding that has no counterpart there. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { findingsToList, HostFindings } from '../../../agent/telemetry/host-findings.ts';
import { asListed, kindsOfCheck } from '../../../cli/machine/checks/listed.ts';
import { createChecks } from '../../../manager/health/checks/index.ts';
import { emptyFacts } from '../../../manager/health/testing/facts.ts';
import { setNode, startWithNodes } from '../../../manager/notifications/testing/nodes.ts';
import { VirtualClock } from '../../../proto/base/index.ts';
import {
  checkFeatures,
  checkNames,
  runChecks,
  type Finding,
  type Subject,
} from '../../../proto/model/health/host-checks.ts';
import { parseFacts, type Facts } from '../../../proto/model/health/host-facts.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';

const root = join(import.meta.dirname, '../../..');
const link = { device: 'eth0', address: '10.8.0.5', mtu: 1500 };
const healthy: Subject = {
  facts: {
    ...parseFacts('uname Linux a 6.12.9 x86_64\nsystemd yes\nmodule-list yes\ndisk /dev/vda 8000000 1 7000000'),
    routes: [{ cidr: '10.8.0.0/20', device: 'eth0' }],
    agent: { nodeId: 'a', isManager: true },
    clockOffsetMs: 0,
    sshAddress: '',
  },
  isManager: true,
  dataPathPort: 4789,
  link,
  ranges: [],
  probes: [],
  dropsLargePackets: false,
};
const facts = (change: Partial<Facts>): Subject => ({ ...healthy, facts: { ...healthy.facts, ...change } });
const probe = { kind: 'service', state: 'unreachable', hostname: 'b', address: '10.8.0.6', port: 4222 } as const;

/** A faulty host for each check that the agents run with the code of `doctor`. */
const faults: Readonly<Record<string, Subject>> = {
  system: facts({ missingPrograms: ['tar'] }),
  kernel: facts({ missingModules: ['vxlan'] }),
  disk: facts({ freeBytes: 1.5 * 2 ** 30 }),
  ports: facts({ listeners: new Map([['4789/udp', 'dockerd']]) }),
  mtu: { ...healthy, link: { ...link, mtu: 1300 } },
  addresses: { ...healthy, ranges: [{ name: 'network web', cidr: '10.8.1.0/24', allocated: true }] },
  reachability: { ...healthy, probes: [{ ...probe, source: undefined }] },
  features: facts({ missingFeatures: ['without nft this host cannot work as a node: install nftables'] }),
};

const passed: Finding = { check: 'disk', status: 'ok', detail: '8GiB free' };

/** The checks that say whether `doctor` itself has reached a manager or a host. */
const ofConnection = ['cluster', 'ssh'];

test('every check of doctor has a counterpart in the list', () => {
  const files = globSync(
    ['cli/commands/machine/doctor.ts', 'cli/machine/checks/*.ts', 'proto/model/health/host-checks.ts'],
    { cwd: root },
  );
  const sources = files
    .filter((file) => !file.endsWith('.test.ts'))
    .map((file) => readFileSync(join(root, file), 'utf8'));
  const named = sources.flatMap((text) => Array.from(text.matchAll(/\bcheck: '([^']+)'/g), ([, name]) => name));
  assert.deepEqual(
    new Set([...checkNames, ...named]),
    new Set([...Object.keys(faults), ...Object.keys(kindsOfCheck), ...ofConnection]),
  );
  const kinds = createChecks(emptyFacts()).map(({ kind }) => kind);
  for (const kind of Object.values(kindsOfCheck).flat())
    assert.ok(
      kinds.some((one) => one === kind),
      kind,
    );
});

for (const [check, subject] of Object.entries(faults)) {
  test(`the list has what the check ${check} finds, in the words of doctor, until the host is repaired`, async (t) => {
    const found = [...runChecks(subject), checkFeatures(subject.facts)].filter(({ status }) => status !== 'ok');
    assert.deepEqual(
      found.map((one) => one.check),
      [check],
    );
    const notified = await startWithNodes(t);
    const findings = new HostFindings(notified.clock);
    const listedAfter = async (seconds: number, host: Subject): Promise<string[]> => {
      for (let at = 0; at < seconds; at += 30) {
        const hostFindings = await findings.next(0, async () => findingsToList(host));
        notified.reports.notify(decode('NodeReport', encode('NodeReport', { nodeId: 'a', audit: { hostFindings } })));
        await notified.clock.advance(30_000);
      }
      return notified.risks().flatMap(({ kind, cause }) => (kind === 'host-unfit' ? cause : []));
    };
    assert.deepEqual(await listedAfter(180, subject), [`${check}: ${found[0]?.detail}`]);
    const statusOf = (name: string): string =>
      asListed({ ...passed, check: name }, 'a', { problems: [], risks: notified.risks() }).status;
    assert.deepEqual([statusOf(check), statusOf('node')], ['warning', 'ok']);
    assert.deepEqual(await listedAfter(90, healthy), []);
  });
}

test('only advice about a host that works is left out of the list', () => {
  const missingFeatures = ['without restic this host cannot back up its volumes: install restic'];
  assert.deepEqual(findingsToList(facts({ hasSystemd: false, kernel: '5.15.0', missingFeatures })), []);
  const source = readFileSync(join(root, 'proto/model/health/host-checks.ts'), 'utf8');
  assert.equal(source.match(/ advice[()]/g)?.length, 3, 'the manual lists the findings that are only advice');
});

test('a stopped agent is no fault of its peers, but a single refused port is', () => {
  const refused = { ...probe, state: 'refused', source: undefined } as const;
  const checksWith = (state: 'open' | 'refused'): string[] =>
    findingsToList({ ...healthy, probes: [refused, { ...refused, port: 2377, state }] }).map(({ check }) => check);
  assert.deepEqual(checksWith('refused'), []);
  assert.deepEqual(checksWith('open'), ['reachability']);
});

test('checks that cannot run are reported as unchecked, and a healthy host is checked rarely', async () => {
  const clock = new VirtualClock();
  const findings = new HostFindings(clock);
  let runs = 0;
  for (let period = 0; period < 120; period += 1) {
    await clock.advance(30_000);
    await findings.next(0, async () => {
      runs += 1;
      return [];
    });
  }
  assert.equal(runs, 12);
  const fail = (): Promise<never> => Promise.reject(new Error('no bash'));
  assert.deepEqual(await findings.next(1, fail), []);
  assert.equal((await findings.next(1, fail))[0]?.status, 'unchecked');
});

test("a node's drift names a small MTU first", async (t) => {
  const notified = await startWithNodes(t);
  const hostFindings = findingsToList({ ...healthy, link: { ...link, mtu: 1300 } });
  const audit = { hostFindings, networkFaults: ['host: ts-ingress is missing address fd00::1/128'] };
  for (let count = 0; count < 12; count += 1) {
    notified.reports.notify(decode('NodeReport', encode('NodeReport', { nodeId: 'a', audit })));
    await notified.clock.advance(5000);
  }
  const { cause } = notified.problems().find(({ kind }) => kind === 'network-fault') ?? assert.fail();
  assert.match(cause, /^mtu: 1300 on eth0 is too small .*; host: ts-ingress is missing/);
});

test("a problem of a node fails that node's check, unless it is acknowledged", async (t) => {
  const notified = await startWithNodes(t);
  await setNode(notified, 'a', 'READY', '/var/lib/tallship/containers is low on space');
  await notified.expectListed(15_000, ['disk-low a']);
  const list = { problems: notified.problems(), risks: [] };
  const { status, detail } = asListed(passed, 'a', list);
  assert.match(`${status} ${detail}`, /^error the disk of node a .*containers is low on space/);
  assert.deepEqual(asListed(passed, 'b', list), passed);
  assert.equal(asListed({ ...passed, check: 'clock' }, 'a', list).status, 'ok');
  assert.equal(asListed(passed, 'a', { problems: [], risks: [], acknowledged: list.problems }).status, 'warning');
});
