import { fileURLToPath } from 'node:url';
import type { MethodDefinition, ServiceDefinition } from '@grpc/proto-loader';
import { loadSync } from '@grpc/proto-loader';
import type { ProtoGrpcType as CaTypes } from '../gen/ca.ts';
import type { ProtoGrpcType as ControlTypes } from '../gen/control.ts';
import type { ProtoGrpcType as DispatcherTypes } from '../gen/dispatcher.ts';
import type { ProtoGrpcType as RaftTypes } from '../gen/raft.ts';
import type { ProtoGrpcType as StoreTypes } from '../gen/store.ts';
import { createFillers } from './codec.ts';
import { decodeMessages, encodeMessages } from './raft-batch.ts';

type V1 = (CaTypes & ControlTypes & DispatcherTypes & RaftTypes & StoreTypes)['tallship']['v1'];

/** Names of all message types, with what `encode` takes and `decode` gives. */
type MessageName = { [Name in keyof V1]: V1[Name] extends { deserialize: unknown } ? Name : never }[keyof V1];
type Encodable<Name extends MessageName> = V1[Name] extends { serialize: (value: infer T) => Buffer } ? T : never;
type Decoded<Name extends MessageName> = V1[Name] extends { deserialize: (bytes: Buffer) => infer T } ? T : never;

export type ServiceName =
  | 'Control'
  | 'Dispatcher'
  | 'CertificateAuthority'
  | 'RaftTransport'
  | 'LogStore'
  | 'ImageRetention';

const packageName = 'tallship.v1';
const files = ['ca', 'control', 'dispatcher', 'raft', 'store'].map((name) => `tallship/v1/${name}.proto`);
const includeDirs = [fileURLToPath(new URL('..', import.meta.url))];
const definitions = loadSync(files, { includeDirs, longs: Number, enums: String, defaults: true });
const fillerOf = createFillers(definitions, packageName);

interface Coder {
  serialize: (value: object) => Buffer;
  deserialize: (bytes: Buffer) => Record<string, unknown>;
}

function coderOf(name: string): Coder {
  const definition = definitions[`${packageName}.${name}`];
  if (definition === undefined || !('serialize' in definition)) throw new Error(`unknown message type ${name}`);
  return definition as unknown as Coder;
}

/** The protobuf bytes of a message; absent fields take their defaults. */
export function encode<Name extends MessageName>(name: Name, value: Encodable<Name>): Buffer {
  return coderOf(name).serialize(value as object);
}

/** Throws when the bytes are not such a message. Unknown fields are dropped. */
export function decode<Name extends MessageName>(name: Name, bytes: Uint8Array): Decoded<Name> {
  const buffer = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return fillerOf(name)(coderOf(name).deserialize(buffer)) as Decoded<Name>;
}

export type Method = MethodDefinition<object, object>;

/** Of any message, in both directions. */
export const messageBytesMax = 32 * 1024 * 1024;

function filled(method: Method): Method {
  const through = (type: object, deserialize: (bytes: Buffer) => object): ((bytes: Buffer) => object) => {
    const fill = fillerOf((type as { name: string }).name);
    return (bytes) => fill({ ...deserialize(bytes) });
  };
  return {
    ...method,
    requestDeserialize: through(method.requestType.type, method.requestDeserialize),
    responseDeserialize: through(method.responseType.type, method.responseDeserialize),
  };
}

/** Every write to the store passes here, there and back. */
export const raftStreamPath = '/tallship.v1.RaftTransport/Stream';

/** A service's methods for gRPC, by their names in the proto. */
export function serviceDefinition(name: ServiceName): ServiceDefinition {
  const service = definitions[`${packageName}.${name}`] as ServiceDefinition;
  return Object.fromEntries(
    Object.entries(service).map(([method, definition]) => {
      const made = filled(definition);
      return [method, definition.path === raftStreamPath ? withQuickBatches(made) : made];
    }),
  );
}

/** Writes and reads batches of Raft messages without protobufjs where that is possible (`raft-batch.ts`). */
function withQuickBatches(method: Method): Method {
  return {
    ...method,
    requestSerialize: (batch) => encodeMessages(batch) ?? method.requestSerialize(batch),
    requestDeserialize: (bytes) => decodeMessages(bytes) ?? method.requestDeserialize(bytes),
  };
}
