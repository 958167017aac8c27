import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, encode } from 'dns-packet';
import type { RecordType } from 'dns-packet';
import { fc } from '../../proto/testing/fast-check.ts';
import type { NameSource } from '../network/index.ts';
import { answerOwn, parseQuery, refuseName, reverseAddress } from './answer.ts';

const many = Array.from({ length: 100 }, (_, index) => `10.0.0.${index}`);
const known: Readonly<Record<string, { ipv4: string[]; ipv6: string[] }>> = {
  web: { ipv4: ['10.0.1.1', '10.0.1.2'], ipv6: ['fd00::1'] },
  idle: { ipv4: [], ipv6: [] },
  'tasks.notes_front': { ipv4: many, ipv6: [] },
  many: { ipv4: many, ipv6: [] },
};
const names: NameSource = {
  lookup: (name) => known[name.toLowerCase()],
  reverse: (address) => (address === '10.0.1.1' ? 'web' : undefined),
};

function ask(name: string, type: RecordType, transport: 'udp' | 'tcp' = 'udp', turn = 0) {
  const query = parseQuery(encode({ type: 'query', id: 7, flags: 0x100, questions: [{ name, type }] }), transport);
  assert.ok(query);
  const answer = answerOwn(query, names, turn);
  return answer === undefined ? undefined : decode(answer);
}

const dataOf = (packet: ReturnType<typeof ask>) =>
  packet?.answers?.map((answer) => ('data' in answer ? answer.data : ''));

test('a name of ours is answered by family, with a short life, and another tasks comes first each time', () => {
  assert.deepEqual(dataOf(ask('web', 'A')), ['10.0.1.1', '10.0.1.2']);
  assert.deepEqual(dataOf(ask('WEB', 'A', 'udp', 1)), ['10.0.1.2', '10.0.1.1']);
  assert.deepEqual(dataOf(ask('web', 'AAAA')), ['fd00::1']);
  const [first] = ask('web', 'A')?.answers ?? [];
  assert.ok(first !== undefined && 'ttl' in first && (first.ttl ?? 99) <= 5);
});

test('a known name without such a record is empty, not missing; an unknown one is left to others', () => {
  for (const [name, type] of [
    ['idle', 'A'],
    ['web', 'MX'],
  ] as const) {
    const answer = ask(name, type);
    assert.ok(answer !== undefined && 'rcode' in answer);
    assert.deepEqual([answer.rcode, answer.answers, answer.id], ['NOERROR', [], 7]);
  }
  assert.equal(ask('example.org', 'A'), undefined);
});

test('too many addresses are cut to what fits a datagram and marked; by TCP all come', () => {
  const cut = ask('many', 'A');
  assert.ok(cut?.flag_tc === true && (cut.answers?.length ?? 0) > 10);
  assert.equal(ask('many', 'A', 'tcp')?.answers?.length, 100);
});

test('owner names are compressed, so that 29 addresses fit 512 bytes', () => {
  const answer = ask('Tasks.notes_front', 'A');
  assert.deepEqual(dataOf(answer), many.slice(0, 29));
  assert.ok(answer?.answers?.every(({ name }) => name === 'Tasks.notes_front'));
});

test('addresses lead back to names', () => {
  assert.deepEqual(dataOf(ask('1.1.0.10.in-addr.arpa', 'PTR')), ['web']);
  assert.equal(ask('9.9.9.9.in-addr.arpa', 'PTR'), undefined);
  const digits = 'fd0000000000000000000000000000a1';
  assert.equal(reverseAddress(`${digits.split('').reverse().join('.')}.ip6.arpa`), 'fd00::a1');
  assert.equal(reverseAddress(`${'0.'.repeat(32)}ip6.arpa`), '::');
  assert.equal(reverseAddress('1.2.3.in-addr.arpa'), undefined);
});

test('packets that are no single question get no answer, whatever is in them', async () => {
  const question = { name: 'web', type: 'A' } as const;
  const refused = [
    Buffer.alloc(0),
    encode({ type: 'response', id: 1, questions: [question] }),
    encode({ type: 'query', id: 1, questions: [] }),
    encode({ type: 'query', id: 1, questions: [question, question] }),
  ];
  for (const packet of refused) assert.equal(parseQuery(packet, 'udp'), undefined);
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 600 }), (bytes) => {
      const query = parseQuery(Buffer.from(bytes), 'udp');
      if (query !== undefined) refuseName(query);
    }),
  );
});
