import assert from 'node:assert/strict';
import { test } from 'node:test';
import { idlePortsOf } from './on-demand-ports.ts';

/** `ranges` has the number of ports by first port. A negative listener is one on loopback. */
function idle(ranges: Record<number, number>, listeners: number[], domainPort?: number): number[] {
  const all = Object.entries(ranges).map(([port, count]) => ({
    protocol: 'TCP',
    publishedPort: Number(port),
    targetPort: Number(port),
    count,
  }));
  return [
    ...idlePortsOf(
      all,
      domainPort,
      listeners.map((port) => ({ port: Math.abs(port), loopback: port < 0 })),
    ),
  ];
}

test("an FTP server's data ports need no listener", () => {
  assert.deepEqual(idle({ 20: 2, 30_000: 3 }, [21]), [20, 30_000, 30_001, 30_002]);
  assert.deepEqual(idle({ 21: 1, 30_000: 3 }, [21, 30_001]), [30_000, 30_002]);
});

test('single ports, a pair, the port of a domain and a port on loopback are never idle', () => {
  assert.deepEqual(idle({ 80: 2, 443: 1, 9090: 1 }, [81, 9090]), []);
  assert.deepEqual(idle({ 8000: 3 }, [], 8000), [8001, 8002]);
  assert.deepEqual(idle({ 8000: 3 }, [8000, -8001]), [8002]);
});

test('a range is not idle if clients have no port to ask at', () => {
  assert.deepEqual(idle({ 8000: 3 }, [3000]), []);
  assert.deepEqual(idle({ 8000: 3 }, [-8000]), []);
});
