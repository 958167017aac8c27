import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseBitRate } from './bit-rate.ts';
import { good } from './parsed.ts';

function reasonOf(text: string): string {
  const result = parseBitRate(text);
  return result.ok ? assert.fail(`${text} was accepted`) : result.reason;
}

test('rates are decimal bits per second', () => {
  const rates = { '0': 0, '100kbit': 1e5, '10mbit': 1e7, '10 Mbit/s': 1e7, '1.1Gbit': 1.1e9, '100gbit': 1e11 };
  for (const [text, rate] of Object.entries(rates)) assert.deepEqual(parseBitRate(text), good(rate), text);
});

test('a rate whose unit could mean bytes is refused', () => {
  for (const text of [
    '',
    '1000000',
    '10m',
    '10MB',
    '10MB/s',
    '10mbps',
    '10Mb',
    '10mibit',
    '-1mbit',
    '1e3mbit',
    '1,5mbit',
  ])
    assert.match(reasonOf(text), /use bits per second, such as 500kbit, 10mbit or 1gbit \(1 MB\/s is 8mbit\)/, text);
});

test('an absurd rate is refused, and not rounded to no limit', () => {
  for (const text of ['99kbit', '0.0000001kbit', '101gbit', `${'9'.repeat(400)}gbit`])
    assert.match(reasonOf(text), /outside the range from 100kbit to 100gbit/, text);
});
