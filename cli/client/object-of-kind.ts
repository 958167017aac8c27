import { fieldOfKind, type KnownKind, type ObjectOfKind, type StoredObject } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/error.ts';

export function objectOfKind<K extends KnownKind>(kind: K, stored: StoredObject): ObjectOfKind[K] {
  const object = stored[fieldOfKind[kind]];
  if (object === undefined) throw new AppError('internal', `the manager's response contains no ${fieldOfKind[kind]}`);
  return object as ObjectOfKind[K];
}
