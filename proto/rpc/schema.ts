import protobuf from 'protobufjs';
import { descriptors } from './descriptors.ts';
import { packageName } from './parse-protos.ts';

const schema = new protobuf.Root().define(packageName);

/** A top-level message, enum or service. Each is built on first use, because most processes need few of them. */
export function loadDefinition(name: string): protobuf.ReflectionObject | null {
  const loaded = schema.get(name);
  if (loaded !== null) return loaded;
  const descriptor = descriptors[name];
  return descriptor === undefined ? null : schema.addJSON({ [name]: JSON.parse(descriptor) }).get(name);
}
