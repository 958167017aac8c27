import protobuf from 'protobufjs';
import { fieldsOf } from '../rpc/codec/codegen.ts';
import { descriptors } from '../rpc/descriptors.ts';
import { loadDefinition } from '../rpc/schema.ts';

/** A field or an enum value in use, and the format version that introduced it. */
export interface Feature {
  readonly name: string;
  readonly version: number;
}

type Message = Readonly<Record<string, unknown>>;

const gatedFields = new Map<protobuf.Type, readonly protobuf.Field[]>();

/**
 * The fields and enum values that a message uses, at any depth, and that format version 1 lacks. A nested feature is listed only if it is
 * newer than the field that contains it.
 */
export function featuresOf(typeName: string, message: object): Feature[] {
  return featuresOfMessage(messageType(typeName), message as Message).filter(({ version }) => version > 1);
}

/**
 * Returns the message without the fields, at any depth, that are newer than `version`. Returns the message itself if it has none. Newer
 * enum values stay, because no other value could stand for them.
 */
export function withoutNewerFields<T extends object>(typeName: string, message: T, version: number): T {
  return stripMessage(messageType(typeName), message as Message, version) as T;
}

/** The format version that introduced a field of a message, or a method of a service. */
export function markOf(definitionName: string, memberName: string): number {
  const definition = loadDefinition(definitionName);
  const isParent = definition instanceof protobuf.Type || definition instanceof protobuf.Service;
  const options = isParent ? definition.get(memberName)?.options : undefined;
  return options?.['(since)'] ?? options?.['(rpc_since)'] ?? Infinity;
}

function messageType(name: string): protobuf.Type {
  const type = loadDefinition(name);
  if (!(type instanceof protobuf.Type)) throw new Error(`unknown message type ${name}`);
  return type;
}

function gatedFieldsOf(type: protobuf.Type): readonly protobuf.Field[] {
  const fields = gatedFields.get(type) ?? fieldsOf(type).filter((field) => field.getOption('(derived)') !== true);
  gatedFields.set(type, fields);
  return fields;
}

function stripMessage(type: protobuf.Type, message: Message, version: number): Message {
  let result = message;
  for (const field of gatedFieldsOf(type)) {
    const value = message[field.name];
    if (value === undefined || value === null) continue;
    const kept = field.getOption('(since)') > version ? undefined : stripValue(field, value, version);
    if (kept === value) continue;
    const { [field.name]: _replaced, ...rest } = result;
    result = kept === undefined ? rest : { ...rest, [field.name]: kept };
  }
  return result;
}

function stripValue({ resolvedType: type, repeated, map }: protobuf.Field, value: object, version: number): object {
  if (!(type instanceof protobuf.Type)) return value;
  if (!repeated && !map) return stripMessage(type, value as Message, version);
  const before = Object.entries(value);
  const after = before.map(([key, one]) => [key, stripMessage(type, one, version)] as const);
  if (after.every(([, one], index) => one === before[index]?.[1])) return value;
  return map ? Object.fromEntries(after) : after.map(([, one]) => one);
}

function featuresOfMessage(type: protobuf.Type, message: Message): Feature[] {
  return gatedFieldsOf(type).flatMap((field) => {
    const value = message[field.name];
    if (value === undefined || value === null) return [];
    const version: number = field.getOption('(since)');
    const isCollection = field.repeated || field.map;
    const values = isCollection ? Object.values(value) : [value];
    const inner = values.flatMap((one) => featuresOfValue(field, one));
    const isSet = isCollection ? values.length > 0 : inner.length > 0 || differsFromAbsent(field, value, version);
    return isSet ? [{ name: field.name, version }, ...inner.filter((one) => one.version > version)] : [];
  });
}

function featuresOfValue({ resolvedType: type }: protobuf.Field, value: unknown): Feature[] {
  if (type instanceof protobuf.Type) return featuresOfMessage(type, value as Message);
  if (type === null) return [];
  const name = typeof value === 'number' ? type.valuesById[value] : String(value);
  if (name === undefined || !type.values[name]) return [];
  // Restore the options of the enum's values, which protobufjs drops when it builds an enum from JSON.
  type.valuesOptions ??= JSON.parse(descriptors[type.name] ?? '{}').valuesOptions;
  return [{ name, version: type.valuesOptions?.[name]?.['(value_since)'] }];
}

function differsFromAbsent({ partOf, resolvedType }: protobuf.Field, value: unknown, version: number): boolean {
  // An `optional` field counts as set even if it is zero. Scalars up to format version 2 are an exception, because that version has always
  // accepted values such as `autolock: false`.
  if (partOf !== null && (version > 2 || resolvedType !== null)) return true;
  return resolvedType === null && (value instanceof Uint8Array ? value.length > 0 : Boolean(value));
}
