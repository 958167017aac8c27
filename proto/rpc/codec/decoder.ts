import protobuf from 'protobufjs';
import { compile, fieldsOf, isLong, isPackable, isPortList, scalarOf } from './codegen.ts';
import { readRange } from './port-lists.ts';
import { sharedType, withSharing } from './shared-specs.ts';
import { mergePorts, type PortRange } from '../../model/network/port-range.ts';

/** Reads one message, which ends at `end`. */
export type Decoder = (reader: protobuf.Reader, end: number) => object;

const helpers = {
  noInput: protobuf.Reader.create(Buffer.alloc(0)),
  noBytes: Buffer.alloc(0),
  noItems: Object.freeze([]),
  noEntries: Object.freeze({}),
  toNumber: (value: number | { toNumber(): number }): number => (typeof value === 'number' ? value : value.toNumber()),
  /** Copies a small part of a buffer. A stored secret would otherwise keep the whole Raft batch or snapshot chunk in memory. */
  detach: (bytes: Buffer): Buffer =>
    2 * bytes.length >= bytes.buffer.byteLength ? bytes : Buffer.from(new Uint8Array(bytes).buffer),
  storedPorts: (ports: readonly PortRange[]) => Object.freeze(mergePorts(ports).map((port) => Object.freeze(port))),
  mergePorts,
  readRange,
  expectEnd(reader: protobuf.Reader, end: number): void {
    if (reader.pos !== end) throw new RangeError('index out of range');
  },
  setEntry(map: Record<string, unknown>, key: string, value: unknown): void {
    if (key !== '__proto__') map[key] = value;
    else Object.defineProperty(map, key, { value, enumerable: true, writable: true, configurable: true });
  },
};

/**
 * Compiles decoders that build plain objects in one pass, where protobufjs's own decoders need three. Every field that is not `optional` is
 * present with its default, so `service.spec.task.container.image` always works. Enums are names and 64-bit integers are numbers.
 */
export class Decoders {
  readonly #compiled = new Map<protobuf.Type, Decoder>();
  readonly #isFrozen: boolean;

  /** With `isFrozen`, decoded messages are frozen. They then share their empty lists and maps, and equal task specs are one object. */
  constructor({ isFrozen }: { readonly isFrozen: boolean }) {
    this.#isFrozen = isFrozen;
  }

  of(type: protobuf.Type): Decoder {
    return this.#compiled.get(type) ?? this.#compile(type);
  }

  #compile(type: protobuf.Type): Decoder {
    const fields = fieldsOf(type);
    // Order the keys as lists, then maps, then other fields, because JSON output shows the keys in this order.
    const rankOf = ({ repeated, map }: protobuf.Field): number => (repeated ? 0 : map ? 1 : 2);
    const always = fields.filter(({ partOf }) => partOf === null).toSorted((a, b) => rankOf(a) - rankOf(b));
    const optional = fields.filter(({ partOf }) => partOf !== null);
    const source = `(reader, end) => {
      ${fields.map(({ id }) => `let field${id};`).join('')}
      ${readFields(
        'end',
        fields.map((field) => [field.id, readField(field, this.#isFrozen)]),
      )}
      const message = { ${always.map((field) => `${field.name}: ${this.#valueOf(field)}`).join()} };
      ${optional.map(({ id, name }) => `if (field${id} !== undefined) message.${name} = field${id};`).join('')}
      return ${this.#isFrozen ? 'Object.freeze(message)' : 'message'};
    }`;
    const plain = compile(type, source, helpers, (child) => this.of(child));
    const decoder = this.#isFrozen && type.name === sharedType ? withSharing(plain) : plain;
    this.#compiled.set(type, decoder);
    return decoder;
  }

  #valueOf(field: protobuf.Field): string {
    const value = `field${field.id}`;
    if (!field.repeated && !field.map) return `${value} ?? ${defaultOf(field)}`;
    if (isPortList(field))
      return this.#isFrozen ? `${value} ? storedPorts(${value}) : noItems` : `${value} ? mergePorts(${value}) : []`;
    if (!this.#isFrozen) return `${value} ?? ${field.map ? '{}' : '[]'}`;
    // Copy the list before freezing it, because a list that grew by `push` has spare capacity.
    if (field.repeated) return `${value} ? Object.freeze(${value}.slice()) : noItems`;
    return `${value} ? Object.freeze(${value}) : noEntries`;
  }
}

function readFields(end: string, cases: readonly (readonly [id: number, code: string])[]): string {
  return `while (reader.pos < ${end}) {
    const tag = reader.uint32();
    switch (tag >>> 3) {
      ${cases.map(([id, code]) => `case ${id}: { ${code}; break; }`).join('')}
      default: reader.skipType(tag & 7);
    }
  }
  expectEnd(reader, ${end});`;
}

function readField(field: protobuf.Field, isFrozen: boolean): string {
  const target = `field${field.id}`;
  const value = isFrozen && field.type === 'bytes' ? `detach(${readValue(field)})` : readValue(field);
  if (field.map) {
    return `const entryEnd = reader.uint32() + reader.pos;
      let key = '', value;
      ${readFields('entryEnd', [
        [1, 'key = reader.string()'],
        [2, `value = ${value}`],
      ])}
      setEntry(${target} ??= {}, key, value ?? ${defaultOf(field)})`;
  }
  if (!field.repeated) return `${target} = ${value}`;
  if (isPortList(field))
    return `readRange(${target} ??= [], { reader, tag, end, decode: message${field.id}, isStored: ${isFrozen} })`;
  const push = `(${target} ??= []).push(${value})`;
  if (!isPackable(field)) return push;
  return `if ((tag & 7) === 2) {
    const listEnd = reader.uint32() + reader.pos;
    while (reader.pos < listEnd) ${push};
    expectEnd(reader, listEnd);
  } else ${push}`;
}

function readValue(field: protobuf.Field): string {
  if (field.resolvedType instanceof protobuf.Type) return `message${field.id}(reader, reader.uint32() + reader.pos)`;
  const read = `reader.${scalarOf(field)}()`;
  if (field.resolvedType instanceof protobuf.Enum) return `enum${field.id}.nameOf(${read})`;
  return isLong(field) ? `toNumber(${read})` : read;
}

function defaultOf({ id, type, resolvedType }: protobuf.Field): string {
  if (resolvedType instanceof protobuf.Type) return `message${id}(noInput, 0)`;
  if (resolvedType instanceof protobuf.Enum) return JSON.stringify(resolvedType.valuesById[0]);
  return { string: "''", bool: 'false', bytes: 'noBytes' }[type] ?? '0';
}
