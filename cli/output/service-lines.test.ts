import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { note, printMessage, type Io } from '../base/io.ts';
import { replayScreen } from '../testing/screen.ts';
import { ServiceLines, type ServiceLine } from './service-lines.ts';

const starting = (name: string): ServiceLine => ({ name, summary: `${name}: 0/1`, detail: 'waiting for its check' });
const running = (name: string): ServiceLine => ({ name, summary: `${name}: 1/1`, detail: '' });

/** Standard output and standard error share the screen. */
function open(columns: number, rows: number, isTTY = true): { io: Io; screen: () => string[] } {
  let output = '';
  const write = (text: string): boolean => Boolean((output += text));
  const stream = (): object => Object.assign(new PassThrough(), { isTTY, columns, rows, write });
  return { io: { stdout: stream(), stderr: stream() } as Io, screen: () => replayScreen(output, columns, rows) };
}

function deploy(io: Io): void {
  using lines = new ServiceLines(io);
  lines.show([{ name: 'shop', summary: 'copying', detail: '', isStep: true }]);
  lines.show([starting('db')]);
  note(io, 'a warning');
  lines.show([running('db'), starting('cache')]);
  printMessage(io, 'a result');
  lines.show(['web', 'cron'].map(starting));
  lines.show(['cache', 'cron', 'db', 'web'].map(running));
}

test('a terminal of any size ends with the messages, and then one line for each service', () => {
  for (const columns of [10, 16, 30, 120])
    for (const rows of [1, 2, 3, 4, 5, 50]) {
      const { io, screen } = open(columns, rows);
      deploy(io);
      note(io, 'the end');
      const expected = ['a warning', 'a result', 'db: 1/1', 'cache: 1/1', 'web: 1/1', 'cron: 1/1', 'the end'];
      assert.deepEqual(screen(), expected, `${columns} columns, ${rows} rows`);
    }
});

test('a short terminal shows the services that are waited for, and cuts a name that is wider than a row', () => {
  const { io, screen } = open(12, 4);
  new ServiceLines(io).show([running('a'), running('b'), running('c'), starting('a-very-long-name')]);
  assert.deepEqual(screen(), ['a-very-lon …', 'a: 1/1', 'and 2 more']);
});

test('a log gets a line whenever a summary changes', () => {
  const { io, screen } = open(80, 24, false);
  deploy(io);
  const expected =
    'copying,db: 0/1,a warning,db: 1/1,cache: 0/1,a result,web: 0/1,cron: 0/1,cache: 1/1,cron: 1/1,web: 1/1';
  assert.equal(screen().join(), expected);
});
