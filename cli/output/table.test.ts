import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { listLines, type Listing } from './list.ts';
import { shorten } from './units.ts';

type Row = Readonly<Record<'name' | 'ports' | 'error', string>>;

const listing: Listing<Row> = {
  id: ({ name }) => name,
  columns: [
    { title: 'ID', spare: 1, value: () => '0123456789ab' },
    { title: 'NAME', value: ({ name }) => name },
    { title: 'PORTS', value: ({ ports }) => ports },
    { title: 'ERROR', detail: true, value: ({ error }, full) => shorten(error, 10, full) },
  ],
};

const rows = [
  {
    name: 'shop_web',
    ports: '*:80->80/tcp, *:443->443/tcp',
    error: 'the container ran out of memory; raise its limit',
  },
  { name: 'shop_db', ports: '', error: '' },
];

test('a narrow terminal gets the whole error below its row, and cells that wrap between words', async () => {
  assert.deepEqual(await listLines(listing, rows, {}, 36), [
    'NAME      PORTS',
    'shop_web  *:80->80/tcp,',
    '          *:443->443/tcp',
    '    the container ran out of memory;',
    '    raise its limit',
    'shop_db',
  ]);
});

test('a command in an error stays whole on a terminal', async () => {
  const row = { name: 'web', ports: '', error: 'see `tsctl service logs --tail 10 shop_web`' };
  assert.deepEqual((await listLines(listing, [row], {}, 36)).slice(2), [
    '    see',
    '    `tsctl service logs --tail 10 shop_web`',
  ]);
});

test('a name that must be copied stays whole, even if it is wider than the terminal', async () => {
  const row = { name: 'shop_data-before-restore-20261231-131108', ports: '*:80', error: '' };
  const columns = listing.columns
    .filter(({ title }) => ['NAME', 'PORTS'].includes(title))
    .map((column) => ({ ...column, whole: true as const }));
  assert.deepEqual(await listLines({ ...listing, columns }, [row], {}, 30), [
    'NAME',
    '    PORTS',
    row.name,
    '    *:80',
  ]);
});

test('a URL stays whole in a cell and in a detail, on a terminal and in a pipe', async () => {
  const url = 'http://tickets.example.org';
  const row = { name: 'helpdesk_tickets', ports: `${url}, *:80`, error: `see ${url}/health/ready` };
  for (const isPiped of [false, true])
    assert.deepEqual(await listLines({ ...listing, isPiped }, [row], {}, 36), [
      'NAME              PORTS',
      `helpdesk_tickets  ${url},`,
      '                  *:80',
      '    see',
      `    ${url}/health/ready`,
    ]);
});

test('a wide terminal and a pipe get one line per row, with all columns', async () => {
  const start = '0123456789ab  shop_web  *:80->80/tcp, *:443->443/tcp  the conta';
  assert.equal((await listLines(listing, rows, {}, 200))[1], `${start}iner ran out of memory; raise its limit`);
  assert.equal((await listLines(listing, rows, {}))[1], `${start}…`);
});

test('a terminal of unknown size counts as 80 columns', async () => {
  assert.deepEqual(await listLines(listing, rows, {}, 0), await listLines(listing, rows, {}, 80));
});

test('any table fits 80 columns and loses no text', async () => {
  const cell = fc.string({ unit: fc.constantFrom('x', 'x', 'x', 'x', ' ', ',', '\n'), maxLength: 200, size: 'max' });
  const count = (texts: readonly string[]): number => texts.join('').replaceAll(/[^x]/g, '').length;
  const property = fc.property(fc.array(fc.record({ name: cell, ports: cell, error: cell })), async (some) => {
    const lines = await listLines(listing, some, {}, 80);
    assert.deepEqual(
      lines.filter(({ length }) => length > 80),
      [],
    );
    assert.equal(count(lines), count(some.flatMap((row) => Object.values(row))));
  });
  await fc.assert(property, { seed: 1 });
});
