import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drawCheck } from './draw-check.ts';

test('a terminal gets the first 20 pairs that fail, and a pipe gets all of them', () => {
  const pairs = Array.from({ length: 25 }, (_, index) => ({
    network: 'shop',
    from: { host: 'h1', container: 'web.1' },
    to: { host: 'h2', container: `web.${index + 2}` },
    address: `10.0.1.${index + 2}`,
  }));
  const draw = (width: number): string[] =>
    drawCheck({ passed: false, sections: [], paths: [], pairs }, (_color, text) => text, width);
  const listed = (lines: string[]): number => lines.filter((line) => line.startsWith('shop ')).length;
  assert.deepEqual([listed(draw(80)), listed(draw(Infinity))], [20, 25]);
  assert.ok(draw(80).includes('and 5 more; see `-o json`'));
});

test('a finding is wrapped between words on a terminal, and stays one line in a pipe', () => {
  const message = 'vm2 to vm3: the firewall on vm3 drops the packets: iptables -A INPUT -s 10.88.0.12/32 -j DROP';
  const sections = [{ name: 'node paths', summary: '1 of 2 up', findings: [{ level: 'problem', message }] }] as const;
  const draw = (width: number): string[] =>
    drawCheck({ passed: false, sections, paths: [], pairs: [] }, (_color, text) => text, width);
  assert.deepEqual(draw(80).slice(-2), [
    '✗ vm2 to vm3: the firewall on vm3 drops the packets: iptables -A INPUT -s',
    '    10.88.0.12/32 -j DROP',
  ]);
  assert.equal(draw(Infinity).at(-1), `✗ ${message}`);
});
