import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { FakeAgents, fakeHost } from '../testing/fake-agents.ts';
import { checkOutbound } from './outbound.ts';
import { checkPublishedPorts } from './published-ports.ts';
import type { CheckContext, Section } from './section.ts';

const context: CheckContext = {
  agents: new FakeAgents([fakeHost('a', 'web.1')]),
  workloads: { services: [], tasks: [], networks: [] },
  hosts: ['a'],
};
const lines = ({ summary, findings }: Section): string[] => [
  summary,
  ...findings.map(({ level, message }) => `${level}: ${message}`),
];

test('published ports that accept connections are not said to carry full-size packets', async () => {
  assert.deepEqual(lines(await checkPublishedPorts(context)), [
    '1 of 1 accept connections from the host itself',
    'untested: full-size packets and loss through published ports',
  ]);
});

test('the outbound test says what it did not measure', async () => {
  const other = decode('Node', encode('Node', { status: { state: 'READY', address: '192.0.2.2' } }));
  assert.deepEqual(lines(await checkOutbound(context, [other], undefined)).slice(1), [
    'untested: full-size packets and loss of outbound traffic',
  ]);
  assert.deepEqual(lines(await checkOutbound(context, [], 'example.test:443')), [
    'containers on 1 of 1 nodes reach example.test:443',
    'untested: outbound traffic to 2001:db8::1',
    'untested: full-size packets and loss of outbound traffic',
  ]);
});
