import { RECURSION_DESIRED, decode, encode } from 'dns-packet';
import type { Clock } from '../../proto/base/index.ts';
import type { ResolverTest } from '../../proto/model/index.ts';
import type { ForwardServer } from '../network/index.ts';
import { responseCode } from './answer.ts';
import { forwardQuery } from './forward.ts';

const copies = 3;

const queryFor = (name: string, type: 'A' | 'AAAA'): Buffer =>
  encode({ type: 'query', id: 1, flags: RECURSION_DESIRED, questions: [{ name, type }] });

/** Returns the addresses that a container's own name server gives for a name. The list is empty if the server does not answer. */
export async function lookUp(namespace: string, name: string, clock: Clock): Promise<string[]> {
  const server = { address: '127.0.0.11', inside: true };
  const answers = (['A', 'AAAA'] as const).map(async (type) => {
    const answer = await forwardQuery({ packet: queryFor(name, type), transport: 'udp', server, namespace, clock });
    return (answer && decode(answer).answers)?.flatMap((each) => (each.type === type ? [each.data] : [])) ?? [];
  });
  return (await Promise.all(answers)).flat();
}

/**
 * Queries an upstream DNS server by the route that a container's forwarded queries take. The query is sent several times, so that a lost
 * packet does not fail the test.
 */
export async function testUpstream(
  namespace: string,
  server: ForwardServer,
  name: string,
  clock: Clock,
): Promise<ResolverTest['servers'][number]> {
  const request = { packet: queryFor(name, 'A'), transport: 'udp', server, namespace, clock } as const;
  const query = async (): Promise<Buffer | undefined> =>
    (await Promise.all(Array.from({ length: copies }, () => forwardQuery(request)))).find((each) => each !== undefined);
  // Try a second time, because if the agent stalls, all copies of the query time out before their answers are read.
  const answer = (await query()) ?? (await query());
  return { address: server.address, ...(answer && { status: responseCode(answer) }) };
}
