import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import protobuf from 'protobufjs';
import { expandPorts, mergePorts, sliceOf } from '../../model/network/port-range.ts';
import { decode, decodeFrozen, encode, encodeWithRanges, serviceDefinition, withDefaults } from '../protocol.ts';
import { loadDefinition } from '../schema.ts';
import { Decoders } from './decoder.ts';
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

test('a range has the bytes of its single ports, and reads back, also where a number needs another byte', async () => {
  const number = fc
    .tuple(fc.constantFrom(1, 120, 250, 16_376, 32_760, 65_528), fc.nat(8))
    .map(([first, offset]) => first + offset);
  const kind = {
    protocol: fc.constantFrom('TCP', 'UDP'),
    name: fc.constantFrom('', 'é\u0010\u0018', 'x'.repeat(200)),
    mode: fc.constantFrom('HOST', 'INGRESS'),
    hostIp: fc.constantFrom('', '::1'),
  } as const;
  const anyRange = fc
    .tuple(fc.record({ ...kind, publishedPort: number, targetPort: number }), fc.integer({ min: 1, max: 20 }))
    .map(([first, count]) => sliceOf(first, 0, count));
  const released = loaderCodecOf('ServiceSpec');
  await fc.assert(
    fc.property(fc.array(anyRange, { maxLength: 4 }), (ports) => {
      const single = [...expandPorts(ports)];
      const bytes = encode('ServiceSpec', { ports, replicas: 2 });
      assert.deepEqual(bytes, encode('ServiceSpec', { ports: single, replicas: 2 }));
      for (const sent of [bytes, released.serialize({ ports: single })])
        for (const read of [decode, decodeFrozen])
          assert.deepEqual(read('ServiceSpec', sent).ports, mergePorts(single));
    }),
    { numRuns: 300 },
  );
});

test('a range ends with its message, even if the next port follows in the buffer', () => {
  const own = encode('ServiceSpec', { ports: [range] });
  const longer = encode('ServiceSpec', { ports: [{ ...range, count: 4 }] });
  const reader = protobuf.Reader.create(longer);
  const type = loadDefinition('ServiceSpec');
  assert.ok(type instanceof protobuf.Type);
  const spec = new Decoders({ isFrozen: false }).of(type)(reader, own.length);
  assert.deepEqual([Reflect.get(spec, 'ports'), reader.pos], [[range], own.length]);
});

test('filling in defaults keeps a range, and merges single ports', () => {
  for (const ports of [[range], singles]) assert.deepEqual(withDefaults('ServiceSpec', { ports }).ports, [range]);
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
