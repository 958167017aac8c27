import type { PathQuality } from '../../../proto/model/index.ts';
import { isLossy } from '../../../proto/model/network/path-health.ts';
import { toAppError } from '../../../proto/rpc/error.ts';
import type { Agents, CaptureQuery, TcpResult, TcpRoute } from '../agents.ts';
import { droppingRule, type Diagnosis } from '../trace/causes.ts';
import { explainBlackHole } from '../trace/explain.ts';
import { gatewaysOf } from '../trace/trace-path.ts';
import type { Topology } from '../model.ts';
import { describeLoss } from '../paths.ts';

export interface TcpVerdict {
  /** The fault, present only if two connections showed the same one. */
  readonly fault?: Diagnosis;
  /** The containers at the server's end. */
  readonly containers?: readonly string[];
  /** What could not be tested, if no fault was found. */
  readonly untested?: string;
}

/**
 * The number of probes for measuring loss, and for confirming an MTU black hole. The latter is small because a firewall trace holds a
 * limited number of packets, and must include the large ones.
 */
const samples = { loss: 100, size: 5 };
/**
 * The most connections for the first measurement and for confirming a fault. Several may be needed, because a published port picks its
 * backend at random, and a lossy path may also lose the handshake.
 */
const connectionsMax = { first: 2, confirming: 12 };

const hasFault = (quality: PathQuality | undefined): quality is PathQuality =>
  quality !== undefined && (isLossy(quality) || quality.droppedBytes !== undefined);

/** Tests loss and full-size packets inside a TCP connection, from the client and, if it is among `route.servers`, from the server. */
export async function testTcpQuality(agents: Agents, route: TcpRoute): Promise<TcpVerdict> {
  const measure = (token = agents.nextToken(), count = samples.loss): Promise<TcpResult> =>
    agents.measureTcp(route, { token, samples: count, isEnough: hasFault });
  try {
    let first: TcpResult = {};
    for (let count = 0; count < connectionsMax.first && !isConclusive(first, route); count++) {
      const next = await measure();
      if (next.requests ?? next.replies) first = next;
    }
    const suspected = faultOf(first);
    if (suspected === undefined) return gapsOf(first);
    for (let count = 0; count < connectionsMax.confirming; count++) {
      const token = agents.nextToken();
      const { result: next, captures } = await agents.capture(
        queriesFor(agents.topology, route, first, token),
        async () => ({
          ...(await measure(token, suspected.cause === 'loss' ? samples.loss : samples.size)),
          localPort: token,
        }),
      );
      const fault = faultOf(next);
      const containers = [first, next].flatMap(({ server }) => (server?.containerId ? server.container : []));
      if (fault?.cause === suspected.cause) {
        const rule = droppingRule(agents.topology, captures);
        if (rule === undefined) return { fault, containers };
        const cause = rule.cause === 'user-rule' ? rule.cause : fault.cause;
        return { fault: { cause, reason: `${fault.reason}; ${rule.reason}` }, containers };
      }
      // Accept a clean result only from the same backend, because another backend says nothing about the one that failed.
      const isSame = next.server?.containerId === first.server?.containerId;
      if (fault === undefined && isSame && next.requests !== undefined) return gapsOf(next);
    }
    return { untested: 'the measurements disagree' };
  } catch (error) {
    if (toAppError(error).code !== 'notFound') throw error;
    return { untested: 'an agent is too old, or the container has stopped' };
  }
}

/** Whether a measurement needs no repeat. The server's agent can miss a connection, for example because NAT changed the client's port. */
function isConclusive({ requests, replies }: TcpResult, { servers }: TcpRoute): boolean {
  return replies !== undefined || hasFault(requests) || (requests !== undefined && servers.length === 0);
}

function faultOf({ requests, replies, server }: TcpResult): Diagnosis | undefined {
  const quality = [replies, requests].find(hasFault);
  if (quality === undefined) return undefined;
  if (isLossy(quality)) return { cause: 'loss', reason: describeLoss(quality) };
  const direction = quality === replies ? `replies from ${server?.host}` : 'requests';
  return { cause: 'mtu', reason: `${explainBlackHole(quality).reason}, in ${direction}` };
}

export const repliesUntested = 'only requests were tested, not replies';

function gapsOf({ requests, replies }: TcpResult): TcpVerdict {
  if (requests === undefined) return { untested: 'the connection was reset, or keep-alive probes get no answer' };
  if ([requests, replies ?? requests].some(({ mtu }) => mtu === undefined))
    return { untested: 'the measurements disagree' };
  return replies === undefined ? { untested: repliesUntested } : {};
}

/** The capture queries that trace the firewalls of the hosts, gateways and containers at both ends, and of the node in between. */
function queriesFor(
  topology: Topology,
  { from, entry, address }: TcpRoute,
  { server }: TcpResult,
  token: number,
): Map<string, CaptureQuery> {
  const ends = server === undefined ? [from] : [from, server];
  return new Map(
    [...ends.map(({ host }) => host), entry ?? from.host].map((host) => {
      const container = ends.flatMap((end) => (end.host === host && end.containerId) || []);
      const gateway = ends.flatMap((end) => (end.host === host ? gatewaysOf(topology, end) : [])).map(({ id }) => id);
      return [host, { from: '', to: address, token, drops: true, container, gateway, peer: [] }];
    }),
  );
}
