import { decode, encode, type Decoded, type Encodable } from '../../proto/rpc/protocol.ts';

/** A message with every default in place, as the managers store it. */
export function withDefaults<Name extends Parameters<typeof encode>[0]>(
  name: Name,
  fields: Encodable<Name>,
): Decoded<Name> {
  return decode(name, encode(name, fields));
}
