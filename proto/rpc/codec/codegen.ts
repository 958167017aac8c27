import { compileFunction } from 'node:vm';
import protobuf from 'protobufjs';
import { loadDefinition } from '../schema.ts';

/**
 * Helpers that the compiled encoder and decoder share. The generated source text comes only from the .proto files, never from a message.
 */

export const portType = 'PublishedPort';

const wireTypes: Readonly<Record<string, number>> = protobuf.types.basic;

export function fieldsOf(type: protobuf.Type): protobuf.Field[] {
  for (const field of type.fieldsArray) loadDefinition(field.type.replace(/\..*/, ''));
  return type.fieldsArray.map((field) => field.resolve()).toSorted((a, b) => a.id - b.id);
}

/** The name of the Reader and Writer method for a field that is not a message. */
export function scalarOf({ type, resolvedType }: protobuf.Field): string {
  return resolvedType instanceof protobuf.Enum ? 'int32' : type;
}

export function wireTypeOf(field: protobuf.Field): number {
  return wireTypes[scalarOf(field)] ?? protobuf.types.basic.bytes;
}

export function isPackable(field: protobuf.Field): boolean {
  return scalarOf(field) in protobuf.types.packed;
}

/** Whether a field lists published ports, which are ranges in memory (`port-range.ts`). */
export function isPortList({ repeated, type }: protobuf.Field): boolean {
  return repeated && type === portType;
}

export function isLong({ type }: protobuf.Field): boolean {
  return type in protobuf.types.long;
}

/**
 * Compiles the function in `source`. It may refer to `helpers`, to `enum<field number>` for an enum field's table, and to `message<field
 * number>` for a nested message's coder, which is compiled on first use.
 */
export function compile<Coder>(
  type: protobuf.Type,
  source: string,
  helpers: object,
  coderOf: (type: protobuf.Type) => Coder,
): Coder {
  const scope: Record<string, unknown> = { ...helpers };
  const stubs: string[] = [];
  for (const field of type.fieldsArray) {
    const { id, resolvedType } = field;
    if (field instanceof protobuf.MapField && field.keyType !== 'string')
      throw new Error(`${field.fullName}: only string keys are supported`);
    if (resolvedType instanceof protobuf.Enum) scope[`enum${id}`] = new EnumTable(resolvedType);
    if (!(resolvedType instanceof protobuf.Type)) continue;
    scope[`compile${id}`] = (): Coder => coderOf(resolvedType);
    stubs.push(`let message${id} = (a, b) => (message${id} = compile${id}())(a, b);`);
  }
  const options = { filename: `protobuf:${type.name}` };
  return compileFunction(`${stubs.join('')} return ${source}`, Object.keys(scope), options)(...Object.values(scope));
}

/** Converts between the names and numbers of an enum. An unknown value, such as one from a newer release, stays a number. */
class EnumTable {
  readonly #numbers: ReadonlyMap<string, number>;
  readonly #names: ReadonlyMap<number, string>;

  constructor({ values }: protobuf.Enum) {
    this.#numbers = new Map(Object.entries(values));
    this.#names = new Map(Object.entries(values).map(([name, number]) => [number, name]));
  }

  nameOf(number: number): string | number {
    return this.#names.get(number) ?? number;
  }

  numberOf(value: string | number): number | undefined {
    return typeof value === 'number' ? value : this.#numbers.get(value);
  }
}
