import assert from 'node:assert/strict';
import { test } from 'node:test';
import { closedPorts, requiredPorts } from './on-demand-ports.ts';

/** `ranges` has the number of ports by first port. A negative listener is one on loopback. */
function closed(
  ranges: Record<number, number>,
  ports: number[],
  { lastingPorts = [], domainPort }: { lastingPorts?: number[]; domainPort?: number } = {},
): number[] {
  const targets = Object.entries(ranges).map(([port, count]) => ({ targetPort: Number(port), count }));
  const listeners = ports.map((port) => ({ port: Math.abs(port), loopback: port < 0 }));
  return closedPorts(targets, domainPort, { listeners, lastingPorts });
}

test("an FTP server's data ports need no listener, however long its range is and however its ports were written", () => {
  for (const count of [2, 3, 10_000]) {
    assert.deepEqual(closed({ 20: 2, 30_000: count }, [21]), []);
    assert.deepEqual(closed({ 20: 1, 21: 1, 30_000: count }, [21, 9090]), []);
    assert.deepEqual(closed({ 20: 2, 30_000: count }, [21, 30_001], { lastingPorts: [21] }), [], 'during a transfer');
  }
});

test('a program may take any one port of a range', () => {
  assert.deepEqual(closed({ 6881: 9 }, [6881]), []);
});

test('without an unused range, every port needs a listener', () => {
  assert.deepEqual(closed({ 8080: 3 }, [8080, 8082]), [8081]);
  assert.deepEqual(closed({ 8080: 3 }, [8080, 8081]), [8082]);
  assert.deepEqual(closed({ 80: 2 }, [80]), [81]);
  assert.deepEqual(closed({ 80: 1, 443: 1 }, [80]), [443]);
  assert.deepEqual(closed({ 8080: 1 }, [80]), [8080]);
});

test('a lasting listener is missed, also beside an unused range', () => {
  const lastingPorts = [8080, 8081, 8082, 9090];
  assert.deepEqual(closed({ 8080: 3 }, [8080], { lastingPorts }), [8081, 8082]);
  assert.deepEqual(closed({ 8080: 3, 30_000: 10 }, [8080, 8082], { lastingPorts }), [8081]);
  assert.deepEqual(closed({ 20: 2, 30_000: 10 }, [], { lastingPorts: [21] }), [21]);
});

test('an unused range does not excuse a single port, the port of a domain or a listener on loopback', () => {
  assert.deepEqual(closed({ 21: 1, 8080: 1, 30_000: 10 }, [21]), [8080]);
  assert.deepEqual(closed({ 8000: 10 }, [8005], { domainPort: 8000 }), [8000]);
  assert.deepEqual(closed({ 8000: 10 }, [8000, -8001, -9090]), [8001]);
});

test('no port is opened on demand if clients have no port to ask at', () => {
  assert.deepEqual(closed({ 8000: 3 }, [3000], { lastingPorts: [3000] }), [8000, 8001, 8002]);
  assert.deepEqual(closed({ 8000: 3 }, [3000], { domainPort: 3000 }), []);
});

test('the ports of an unused range are not visited', () => {
  const listening = { listeners: [{ port: 21, loopback: false }], lastingPorts: [] };
  assert.deepEqual(requiredPorts([{ targetPort: 21, count: Number.MAX_SAFE_INTEGER }], undefined, listening), [21]);
});
