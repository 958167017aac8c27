import { RECURSION_DESIRED, encode } from 'dns-packet';
import type { ResolverTest } from '../../proto/model/index.ts';
import type { ForwardServer } from '../network/index.ts';
import { forwardQuery } from './forward.ts';

/** RFC 1035, section 4.1.1. */
const responseCodes = ['NOERROR', 'FORMERR', 'SERVFAIL', 'NXDOMAIN', 'NOTIMP', 'REFUSED'];
const copies = 3;

/** Asks an upstream server for a name by the route that a container's forwarded queries take. Several copies rule out chance loss. */
export async function testUpstream(
  namespace: string,
  server: ForwardServer,
  name: string,
): Promise<ResolverTest['servers'][number]> {
  const packet = encode({ type: 'query', id: 1, flags: RECURSION_DESIRED, questions: [{ name, type: 'A' }] });
  const ask = async (): Promise<Buffer | undefined> => {
    const queries = Array.from({ length: copies }, () => forwardQuery({ packet, transport: 'udp', server, namespace }));
    return (await Promise.all(queries)).find((each) => each !== undefined);
  };
  // If the agent stalls, all copies time out before their answers are read.
  const answer = (await ask()) ?? (await ask());
  if (answer === undefined) return { address: server.address };
  const code = answer.readUInt8(3) & 15;
  return { address: server.address, status: responseCodes[code] ?? `RCODE ${code}` };
}
