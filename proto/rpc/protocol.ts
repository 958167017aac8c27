import type { MethodDefinition } from '@grpc/grpc-js';
import protobuf from 'protobufjs';
import type { MessageTypes, ServiceTypes } from '../gen/index.ts';
import type { MethodRole } from '../model/rights/rights.ts';
import { Decoders } from './codec/decoder.ts';
import { encoderOf } from './codec/encoder.ts';
import { hotPaths } from './codec/hot-paths.ts';
import { containsPorts, loaderCodecOf, type Codec } from './codec/loader-codec.ts';
import { acceptRanges } from './codec/port-lists.ts';
import { packageName } from './parse-protos.ts';
import { loadDefinition } from './schema.ts';
import { Writer } from './codec/wire-writer.ts';

type MessageName = keyof MessageTypes;
export type ServiceName = keyof ServiceTypes;

/** The type of a message to encode, in which every field is optional. `Decoded` is the type of the same message after decoding. */
export type Encodable<Name> = Name extends MessageName ? MessageTypes[Name]['input'] : never;
export type Decoded<Name> = Name extends MessageName ? MessageTypes[Name]['output'] : never;

/** The generated description of one RPC method, as it appears in `ServiceTypes`. */
export interface RpcType {
  readonly kind: 'unary' | 'serverStream' | 'clientStream' | 'duplex';
  readonly request: MessageName;
  readonly response: MessageName;
}

const plain = new Decoders({ isFrozen: false });
const frozen = new Decoders({ isFrozen: true });

function typeOf(name: string): protobuf.Type {
  const type = loadDefinition(name);
  if (!(type instanceof protobuf.Type)) throw new Error(`unknown message type ${name}`);
  return type;
}

function write(name: string, value: object, writer = new Writer()): Buffer {
  return encoderOf(typeOf(name))(value, writer).finish();
}

function read(decoders: Decoders, name: string, bytes: Uint8Array): object {
  return decoders.of(typeOf(name))(protobuf.Reader.create(asBuffer(bytes)), bytes.length);
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** The protobuf bytes of a message; absent fields take their defaults. A range of published ports is written as single ports. */
export function encode<Name extends MessageName>(name: Name, value: Encodable<Name>): Buffer {
  return write(name, value as object);
}

/** Like `encode`, but writes a range of published ports as one entry, which `decode` and earlier releases cannot read. */
export function encodeWithRanges<Name extends MessageName>(name: Name, value: Encodable<Name>): Buffer {
  return write(name, value as object, new Writer({ keepsRanges: true }));
}

/** Decodes a message, and drops unknown fields. Throws if the bytes are not a valid message of this type. */
export function decode<Name extends MessageName>(name: Name, bytes: Uint8Array): Decoded<Name> {
  return read(plain, name, bytes) as Decoded<Name>;
}

/** Fills in a message's absent fields with their defaults, which gives the message as a peer would receive it. */
export function withDefaults<Name extends MessageName>(name: Name, value: Encodable<Name>): Decoded<Name> {
  const bytes = encodeWithRanges(name, value);
  return plain.of(typeOf(name))(acceptRanges(protobuf.Reader.create(bytes)), bytes.length) as Decoded<Name>;
}

/** Decodes a message that will be kept in memory. The result is deeply frozen, and shares equal parts with other such messages. */
export function decodeFrozen<Name extends MessageName>(name: Name, bytes: Uint8Array): Decoded<Name> {
  return read(frozen, name, bytes) as Decoded<Name>;
}

export interface Method extends MethodDefinition<object, object> {
  /**
   * Like `responseSerialize`, but for direct calls. It returns chunks and does not copy large byte strings, which many connections may
   * share.
   */
  readonly responseChunks: (value: object) => Uint8Array[];
  readonly direct: 'always' | 'optional' | undefined;
  /** The method's `role` and `forwarded` options; see access.proto. */
  readonly role: MethodRole;
  readonly isForwarded: boolean;
  readonly requestType: string;
}

/** The size limit of any gRPC message, in both directions. */
export const messageBytesMax = 32 * 1024 * 1024;

function compiledCodecOf(name: string): Codec {
  return { serialize: (value) => write(name, value), deserialize: (bytes) => read(plain, name, bytes) };
}

function methodOf(service: ServiceName, method: protobuf.Method): Method {
  const { name, requestType, responseType, requestStream = false, responseStream = false } = method;
  const [role, isForwarded] = [method.getOption('(role)'), method.getOption('(forwarded)')];
  if (role === undefined || isForwarded === undefined) throw new Error(`${service}.${name} lacks its access options`);
  const hotPath = hotPaths[`${service}/${name}`];
  const codecOf = (type: string): Codec =>
    hotPath === undefined && !containsPorts(type) ? loaderCodecOf(type) : compiledCodecOf(type);
  return {
    path: `/${packageName}.${service}/${name}`,
    direct: hotPath?.direct,
    role,
    isForwarded,
    requestType,
    requestStream,
    responseStream,
    requestSerialize: (value) => codecOf(requestType).serialize(value),
    requestDeserialize: (bytes) => codecOf(requestType).deserialize(bytes),
    responseSerialize: (value) => codecOf(responseType).serialize(value),
    responseChunks: (value) => encoderOf(typeOf(responseType))(value, new Writer()).finishInChunks(),
    responseDeserialize: (bytes) => codecOf(responseType).deserialize(bytes),
  };
}

/** A service's methods for gRPC, by their names in the proto. */
export function serviceDefinition(name: ServiceName): Record<string, Method> {
  const service = loadDefinition(name);
  if (!(service instanceof protobuf.Service)) throw new Error(`unknown service ${name}`);
  return Object.fromEntries(service.methodsArray.map((method) => [method.name, methodOf(name, method)]));
}
