import protobuf from 'protobufjs';
import { compile, fieldsOf, isPackable, isPortList, scalarOf, wireTypeOf } from './codegen.ts';
import { writeRange } from './port-lists.ts';
import { sharedBytesOf, sharedType } from './shared-specs.ts';
import { Writer } from './wire-writer.ts';

type Encoder = (message: object, writer: Writer) => Writer;

const lengthDelimited = 2;
const compiled = new Map<protobuf.Type, Encoder>();

const helpers = {
  sharedBytesOf,
  writeRange,
  expect(isValid: boolean, problem: string): void {
    if (!isValid) throw new TypeError(problem);
  },
};

/** Compiles an encoder for plain objects. Unlike protobufjs's own, it makes no copy first and omits fields that have their default. */
export function encoderOf(type: protobuf.Type): Encoder {
  const known = compiled.get(type);
  if (known !== undefined) return known;
  const fields = fieldsOf(type).map((field) => `if ((value = message.${field.name}) != null) { ${writeField(field)} }`);
  const source = `(message, writer) => {
    expect(typeof message === 'object' && message !== null, '${type.name}: object expected');
    let value;
    ${fields.join('\n')}
    return writer;
  }`;
  const encoder = compile(type, source, helpers, encoderOf);
  compiled.set(type, encoder);
  return encoder;
}

function writeField(field: protobuf.Field): string {
  const isSupported = field.resolvedType !== null || field.type in Writer.prototype;
  if (!isSupported) throw new Error(`${field.fullName}: Writer has no method for ${field.type}`);
  const open = `const start = ${writeTag(field.id, lengthDelimited)}.open()`;
  if (field.map) {
    return `expect(typeof value === 'object', '${field.fullName}: object expected');
      for (const key of Object.keys(value)) {
        ${open};
        ${writeTag(1, lengthDelimited)}.string(key);
        ${writeValue(field, 2, coerce(field, 'value[key]'))};
        writer.close(start);
      }`;
  }
  if (!field.repeated) {
    const isWritten = field.partOf === null ? 'value' : 'value !== undefined';
    return `value = ${coerce(field, 'value')}; if (${isWritten}) { ${writeValue(field, field.id, 'value')} }`;
  }
  const check = `expect(Array.isArray(value), '${field.fullName}: array expected');`;
  const item = coerce(field, 'item');
  if (isPortList(field))
    return `${check} for (const item of value) writeRange(writer, ${tagOf(field.id, lengthDelimited)}, item, message${field.id});`;
  if (!isPackable(field)) return `${check} for (const item of value) { ${writeValue(field, field.id, item)} }`;
  return `${check} if (value.length > 0) {
    ${open};
    for (const item of value) writer.${scalarOf(field)}(${item} ?? 0);
    writer.close(start);
  }`;
}

function writeValue(field: protobuf.Field, id: number, value: string): string {
  const tagged = writeTag(id, wireTypeOf(field));
  if (!(field.resolvedType instanceof protobuf.Type)) return `${tagged}.${scalarOf(field)}(${value})`;
  const nested = `{ const start = ${tagged}.open(); message${field.id}(${value}, writer).close(start); }`;
  if (field.resolvedType.name !== sharedType) return nested;
  return `const bytes = sharedBytesOf(${value}, message${field.id}); if (bytes) ${tagged}.bytes(bytes); else ${nested}`;
}

const tagOf = (id: number, wireType: number): number => id * 8 + wireType;

function writeTag(id: number, wireType: number): string {
  return `writer.uint32(${tagOf(id, wireType)})`;
}

function coerce(field: protobuf.Field, value: string): string {
  if (field.resolvedType instanceof protobuf.Enum) return `enum${field.id}.numberOf(${value})`;
  if (field.resolvedType !== null || field.type === 'bytes' || field.type === 'bool') return value;
  return field.type === 'string' ? `String(${value})` : `Number(${value})`;
}
