import type { MessageTypeDefinition } from '@grpc/proto-loader';
import type { IEnum, IField, IType } from 'protobufjs';
import { descriptors, requireProtoLoader } from '../descriptors.ts';
import { portType } from './codegen.ts';

export interface Codec {
  readonly serialize: (message: object) => Buffer;
  readonly deserialize: (bytes: Buffer) => object;
}

type Message = Record<string, unknown>;

/** protobufjs's JSON for messages and enums, by name. */
type Descriptors = Record<string, IType | IEnum>;

const codecs = new Map<string, Codec>();
const typesWithPorts = new Map<string, boolean>();

/** proto-loader's serializers for one message type. Building them for the whole schema would slow every process's start. */
export function loaderCodecOf(name: string): Codec {
  const codec = codecs.get(name) ?? load(name);
  codecs.set(name, codec);
  return codec;
}

/** Whether a message can contain published ports, whose ranges only the compiled codec converts. */
export function containsPorts(name: string): boolean {
  const contains = typesWithPorts.get(name) ?? Object.hasOwn(collectDescriptors(name, {}), portType);
  typesWithPorts.set(name, contains);
  return contains;
}

function load(name: string): Codec {
  const nested = collectDescriptors(name, {});
  const definitions = requireProtoLoader().fromJSON({ nested }, { longs: Number, enums: String, defaults: true });
  const definitionOf = (type: string): MessageTypeDefinition<object, Message> =>
    definitions[type] as MessageTypeDefinition<object, Message>;
  // Fill in the defaults of absent messages that are not `optional`. proto-loader gives null for them, but the generated types promise a
  // value.
  const fill = (type: string, message: Message): Message => {
    for (const [key, field] of Object.entries(fieldsOf(nested[type]) ?? {})) {
      if (fieldsOf(nested[field.type]) === undefined || message[key] === undefined) continue;
      const value = (message[key] ??= definitionOf(field.type).deserialize(Buffer.alloc(0))) as Message;
      const isCollection = field.rule === 'repeated' || 'keyType' in field;
      for (const child of isCollection ? Object.values(value) : [value]) fill(field.type, child as Message);
    }
    return message;
  };
  const { serialize, deserialize } = definitionOf(name);
  return { serialize, deserialize: (bytes) => fill(name, deserialize(bytes)) };
}

/** The fields of a message descriptor. Undefined for an enum or a scalar. */
function fieldsOf(descriptor: IType | IEnum | undefined): Record<string, IField> | undefined {
  return descriptor !== undefined && 'fields' in descriptor ? descriptor.fields : undefined;
}

/** Adds a type and every type that it refers to. */
function collectDescriptors(name: string, found: Descriptors): Descriptors {
  const json = descriptors[name];
  if (json === undefined || Object.hasOwn(found, name)) return found;
  found[name] = JSON.parse(json) as IType | IEnum;
  for (const { type } of Object.values(fieldsOf(found[name]) ?? {})) collectDescriptors(type, found);
  return found;
}
