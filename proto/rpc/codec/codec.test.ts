import assert from 'node:assert/strict';
import { join } from 'node:path';
import { it } from 'node:test';
import * as fc from 'fast-check';
import protobuf from 'protobufjs';
import { Decoders } from './decoder.ts';
import { encoderOf } from './encoder.ts';
import { loaderCodecOf } from './loader-codec.ts';
import { parseProtos } from '../parse-protos.ts';
import { decode, decodeFrozen, encode } from '../protocol.ts';
import { loadDefinition } from '../schema.ts';
import { Writer } from './wire-writer.ts';

const protoDirectory = join(import.meta.dirname, '../..');

type Message = Record<string, unknown>;

const scalars: Readonly<Record<string, fc.Arbitrary<unknown>>> = {
  string: fc.constantFrom('', 'a', 'é😀', 'x'.repeat(200)),
  bytes: fc.uint8Array({ maxLength: 3 }).map((bytes) => Buffer.from(bytes)),
  bool: fc.boolean(),
  int32: fc.constantFrom(0, -1, 2 ** 31 - 1),
  uint32: fc.constantFrom(0, 1.5, 2 ** 32 - 1),
  int64: fc.constantFrom(0, -1, 1.5, '12', Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER),
  uint64: fc.constantFrom(0, 1, -1, 2 ** 32, 2 ** 63, Infinity, Number.MAX_SAFE_INTEGER),
};

function valueOf({ type, resolvedType }: protobuf.Field): fc.Arbitrary<unknown> {
  if (resolvedType instanceof protobuf.Type) return messageOf(resolvedType);
  if (resolvedType instanceof protobuf.Enum) return fc.constantFrom(...Object.keys(resolvedType.values), 9999);
  return scalars[type] ?? fc.constantFrom(0, 0.1, -3);
}

function messageOf(type: protobuf.Type): fc.Arbitrary<Message> {
  // The codecs differ on purpose in how they treat a range of ports, which port-ranges.test.ts covers.
  const common = type.fieldsArray.filter(({ name }) => type.name !== 'PublishedPort' || name !== 'count');
  const fields = common.map((field): [string, fc.Arbitrary<unknown>] => {
    const value = valueOf(field.resolve());
    if (field.map) return [field.name, fc.dictionary(fc.constantFrom('', 'k', '__proto__'), value, { maxKeys: 2 })];
    return [field.name, field.repeated ? fc.array(value, { maxLength: 2 }) : value];
  });
  return fc.record(Object.fromEntries(fields), { requiredKeys: [] });
}

/** What protobufjs decodes, with absent messages filled in. */
function reference(type: protobuf.Type, bytes: Uint8Array): Message {
  return fill(type, type.toObject(type.decode(bytes), { longs: Number, enums: String, defaults: true }));
}

function fill(type: protobuf.Type, message: Message): Message {
  for (const { name, resolvedType, repeated, map } of type.fieldsArray) {
    const value = message[name] as Message | null | undefined;
    if (!(resolvedType instanceof protobuf.Type) || value === undefined) continue;
    if (value === null) message[name] = reference(resolvedType, Buffer.alloc(0));
    else for (const child of repeated || map ? Object.values(value) : [value]) fill(resolvedType, child as Message);
  }
  return message;
}

it('every message type is encoded and decoded as protobufjs does it, down to the order of keys', async () => {
  const decoders = [true, false].map((isFrozen) => new Decoders({ isFrozen }));
  for (const type of parseProtos(protoDirectory).filter((one) => one instanceof protobuf.Type)) {
    const loaded = loadDefinition(type.name) as protobuf.Type;
    for (const message of await fc.sample(messageOf(type), { numRuns: 8, seed: 1 })) {
      const theirs = type.encode(type.fromObject(message)).finish();
      const ours = encoderOf(loaded)(message, new Writer()).finish();
      const expected = reference(type, theirs);
      assert.deepEqual(reference(type, ours), expected);
      for (const decoded of decoders.flatMap((one) =>
        [theirs, ours].map((bytes) => one.of(loaded)(protobuf.Reader.create(bytes), bytes.length)),
      )) {
        assert.deepEqual(decoded, expected);
        assert.equal(JSON.stringify(decoded), JSON.stringify(expected));
      }
    }
  }
});

it("proto-loader's codec and the compiled one read each other's bytes as the same message", async () => {
  const decoders = new Decoders({ isFrozen: false });
  const methods = parseProtos(protoDirectory).flatMap((one) =>
    one instanceof protobuf.Service ? one.methodsArray : [],
  );
  for (const type of new Set(
    methods.flatMap(({ root, requestType, responseType }) =>
      [requestType, responseType].map((name) => root.lookupType(name)),
    ),
  )) {
    const loaded = loadDefinition(type.name) as protobuf.Type;
    const { serialize, deserialize } = loaderCodecOf(type.name);
    for (const message of [{}, ...(await fc.sample(messageOf(type), { numRuns: 4, seed: 1 }))]) {
      const bytes = serialize(message);
      const expected = decoders.of(loaded)(protobuf.Reader.create(bytes), bytes.length);
      for (const decoded of [bytes, encoderOf(loaded)(message, new Writer()).finish()].map(deserialize)) {
        assert.deepEqual(decoded, expected);
        assert.equal(JSON.stringify(decoded), JSON.stringify(expected));
      }
    }
  }
});

it('nested lengths are right around every varint and buffer boundary', () => {
  for (const length of [2 ** 7, 2 ** 14, 2 ** 16].flatMap((edge) =>
    Array.from({ length: 40 }, (_, at) => edge - 35 + at),
  )) {
    const image = 'x'.repeat(length);
    const { spec, specVersion } = decode('Task', encode('Task', { spec: { container: { image } }, specVersion: 3 }));
    assert.deepEqual([spec.container.image, specVersion], [image, 3]);
  }
});

it('large byte strings, which are not copied while encoding, come out right at any depth', async () => {
  const page = fc.constantFrom(0, 1, 127, 1023, 1024, 16_383, 20_000).map((length) => Buffer.alloc(length, length));
  const feeds = fc.array(fc.record({ feed: fc.string(), pages: fc.array(page, { maxLength: 3 }) }), { maxLength: 4 });
  const type = parseProtos(protoDirectory).find(({ name }) => name === 'ManagerMessage') as protobuf.Type;
  for (const sent of await fc.sample(feeds, { numRuns: 100, seed: 1 })) {
    const message = { assignments: { feeds: sent, sequence: 1 }, managers: ['m'] };
    const expected = type.encode(type.fromObject(message)).finish();
    assert.deepEqual(reference(type, encode('ManagerMessage', message)), reference(type, expected));
  }
});

it('skips unknown fields and rejects a truncated message', () => {
  const bytes = encode('Object', { task: { id: 't', spec: { container: { image: 'web' } } } });
  for (const read of [decode, decodeFrozen]) {
    assert.equal(read('Object', Buffer.concat([Buffer.from([0xf8, 0x7f, 1]), bytes])).task?.id, 't');
    for (let length = 1; length < bytes.length; length += 1)
      assert.throws(() => read('Object', bytes.subarray(0, length)), RangeError);
  }
});

it('frozen tasks share an equal spec, and others share nothing', () => {
  const task = (id: string, image: string): Buffer => encode('Task', { id, spec: { container: { image } } });
  const first = decodeFrozen('Task', task('a', 'web'));
  assert.equal(decodeFrozen('Task', task('b', 'web')).spec, first.spec);
  assert.equal(decodeFrozen('Task', task('c', 'db')).spec.container.image, 'db');
  assert.throws(() => first.spec.container.env.push('A=1'), TypeError);
  decode('Task', task('a', 'web')).spec.container.env.push('A=1');
  assert.deepEqual(decode('Task', encode('Task', first)), first);
});
