import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { PublishedPort } from '../../gen/tallship/v1/PublishedPort.ts';
import { PortIndex } from './port-index.ts';
import { compactPorts, expandPorts, isSameMapping, mergePorts, sliceOf } from './port-range.ts';
import { problemsOfPorts } from './validate-ports.ts';

function range(publishedPort: number, targetPort: number, count: number, rest = {}): PublishedPort {
  const first = { protocol: 'UDP', publishedPort, targetPort, mode: 'INGRESS', name: '', hostIp: '', ...rest } as const;
  return sliceOf(first, 0, count);
}

/** Short ranges around the edge of an index block. */
const ranges = fc.array(
  fc
    .record({
      first: fc.integer({ min: 248, max: 262 }),
      shift: fc.constantFrom(0, 3),
      count: fc.integer({ min: 1, max: 6 }),
      isDynamic: fc.constantFrom(false, false, false, true),
      protocol: fc.constantFrom('UDP', 'UDP', 'TCP'),
      hostIp: fc.constantFrom('', '', '10.0.0.1'),
    })
    .map(({ first, shift, count, isDynamic, ...rest }) =>
      isDynamic ? range(0, first, 1, rest) : range(first, first + shift, count, rest),
    ),
  { maxLength: 6 },
);

test('merging keeps every port in its place, and gives equal lists for equal ports', async () => {
  await fc.assert(
    fc.property(ranges, (list) => {
      const singles = expandPorts(list);
      assert.deepEqual(expandPorts(mergePorts(list)), singles);
      assert.deepEqual(mergePorts(singles), mergePorts(list));
      const texts = (ports: readonly PublishedPort[]): string[] => ports.map((one) => JSON.stringify(one)).sort();
      assert.deepEqual(texts(expandPorts(compactPorts(list))), texts(singles));
    }),
  );
});

test('dynamic and invalid ports never join a range', () => {
  for (const pair of [
    [range(0, 80, 1), range(1, 81, 1)],
    [range(80, 0, 1), range(81, 1, 1)],
    [range(65_535, 80, 1), range(65_536, 81, 1)],
  ])
    assert.deepEqual(mergePorts(pair), pair);
});

test('the index divides ranges as a comparison of single ports does', async () => {
  await fc.assert(
    fc.property(
      ranges,
      ranges,
      fc.constantFrom(isSameMapping, () => true),
      (indexed, list, matches) => {
        const isInside = (port: PublishedPort): boolean =>
          expandPorts(indexed).some((other) => {
            const side = other.publishedPort === 0 ? 'targetPort' : 'publishedPort';
            return other.protocol === port.protocol && other[side] === port[side] && matches(other, port);
          });
        const [index, singles] = [new PortIndex(indexed), expandPorts(list)];
        assert.deepEqual(expandPorts(index.inside(list, matches)), singles.filter(isInside));
        assert.deepEqual(
          expandPorts(index.outside(list, matches)),
          singles.filter((port) => !isInside(port)),
        );
      },
    ),
  );
});

test('validation finds reserved and repeated ports inside ranges', () => {
  const problems = (...ports: PublishedPort[]): string[] => problemsOfPorts({ ports, endpointMode: 'VIP', labels: {} });
  assert.deepEqual(problems(range(4000, 4000, 1000)), [
    'port 4789/udp is reserved for the overlay networks; publish a different port',
  ]);
  assert.deepEqual(problems(range(5000, 5000, 1000), range(5990, 80, 20)), [
    'port 5990-5999/udp is published twice by this service',
  ]);
  assert.deepEqual(
    problems(range(5000, 5000, 9, { hostIp: '10.0.0.1' }), range(5000, 80, 9, { hostIp: '10.0.0.2' })),
    [],
  );
});
