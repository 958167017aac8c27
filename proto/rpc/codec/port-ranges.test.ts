import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, decodeFrozen, encode, encodeWithRanges, serviceDefinition } from '../protocol.ts';
import { loaderCodecOf } from './loader-codec.ts';

const common = { protocol: 'UDP', mode: 'HOST', name: 'media', hostIp: '10.0.0.1' } as const;
const range = { ...common, publishedPort: 5000, targetPort: 6000, count: 3 };
const singles = [0, 1, 2].map((at) => ({ ...common, publishedPort: 5000 + at, targetPort: 6000 + at }));

test('a program of an earlier release reads single ports, and the range survives when it sends them back', () => {
  const released = loaderCodecOf('ServiceSpec');
  const seen = released.deserialize(encode('ServiceSpec', { ports: [range] }));
  assert.deepEqual(Reflect.get(seen, 'ports'), singles);
  for (const read of [decode, decodeFrozen])
    assert.deepEqual(read('ServiceSpec', released.serialize(seen)).ports, [range]);
});

test('a method without a hot path converts ranges too', () => {
  const method = serviceDefinition('Telemetry').GetTopology;
  assert.ok(method);
  const bytes = method.responseSerialize({ services: [{ ports: [range] }] });
  assert.deepEqual(bytes, encode('TopologySnapshot', { services: [{ ports: singles }] }));
});

test('only the store reads a range that is written as one entry', () => {
  const bytes = encodeWithRanges('ServiceSpec', { ports: [range] });
  assert.deepEqual(Reflect.get(loaderCodecOf('ServiceSpec').deserialize(bytes), 'ports'), [range]);
  assert.deepEqual(decodeFrozen('ServiceSpec', bytes).ports, [range]);
  assert.throws(() => decode('ServiceSpec', bytes), /list each port of a range/);
});
