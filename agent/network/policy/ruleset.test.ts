import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NetworkEndpoint } from '../../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import { testGuard, testPolicy, testTask } from '../testing/policies.ts';
import { gatewayTables } from './gateway-rules.ts';
import { overlayTables } from './overlay-rules.ts';
import { patchTable, type Table } from './ruleset.ts';

const task = (service: string, number: number, from?: readonly string[]): NetworkEndpoint => ({
  ...testTask(service, { host: 1, number }),
  ...(from && { policy: testPolicy({ from, to: from }) }),
});

function tablesOf(local: readonly NetworkEndpoint[], remote: readonly NetworkEndpoint[] = []): Table[] {
  const guards = local.map(testGuard);
  const ports = guards.map(({ record }) => record);
  return [
    ...overlayTables({
      endpoints: [...local, ...remote],
      guards,
      ports,
      isEnforced: true,
      carriesMulticast: true,
      rejectFamily: 'netdev',
    }),
    ...gatewayTables(guards),
  ];
}

const commands = (before: readonly Table[], after: readonly Table[]): string[] =>
  after.flatMap((table, at) => Object.values(patchTable(before[at], table)).flat());

const db = task('db', 2, ['web tcp 80']);

test("a container's start deletes nothing, which would wait for a grace period", () => {
  const added = commands(tablesOf([db]), tablesOf([db, task('cache', 3, ['db', '10.0.0.0/8 udp 53'])]));
  assert.deepEqual(new Set(added.map((command) => command.split(' ')[0])), new Set(['add']));
});

test('a task on another host changes only elements, and an unchanged state nothing', () => {
  const added = commands(tablesOf([db]), tablesOf([db], [task('web', 3)]));
  assert.deepEqual(new Set(added.map((command) => command.split(' ', 2).join(' '))), new Set(['add element']));
  assert.deepEqual(commands(tablesOf([db]), tablesOf([db])), []);
});

test('no chain grows with the number of rules', () => {
  const longest = (count: number): number => {
    const rules = Array.from({ length: count }, (_, at) => [`s${at} tcp ${at + 1}`, `10.${at}.0.0/16 tcp ${at + 1}`]);
    const chains = tablesOf([task('db', 2, rules.flat())]).flatMap((table) => [...table.chains.values()]);
    return Math.max(...chains.map((chain) => chain.rules.length));
  };
  assert.equal(longest(200), longest(1));
});

test('names and MAC addresses cannot add commands to a script', () => {
  const text = '; flush ruleset';
  const policy = {
    audit: false,
    allowFrom: {
      rules: (['PEER_SERVICE', 'PEER_SUBNET'] as const).map((kind) => ({
        kind,
        peer: text,
        protocol: text,
        firstPort: 1,
        lastPort: 1,
      })),
    },
  };
  assert.doesNotMatch(commands([], tablesOf([{ ...task(text, 2), mac: text, policy }])).join('\n'), /ruleset/);
});
