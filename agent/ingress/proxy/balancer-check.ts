/**
 * The answer to a load balancer's check. A node is unfit while it is sick, its agent is absent, or it cannot reach a service that a site
 * needs. An unfit node fails the check if that costs no site: another proxy says that it is fit, or the node can serve no site anyway.
 *
 * HAProxy applies the rule and asks the other proxies by itself, so neither needs an agent or a leader.
 */
import type { IngressServer } from '../../../proto/gen/tallship/v1/IngressServer.ts';
import { isAgentAbsent } from './absent-agent.ts';
import type { ProxyFiles } from './files.ts';
import { serverSlots, textResponse } from './forwarding.ts';
import type { Standing } from './plan.ts';

interface Phase {
  readonly isWithdrawn?: boolean;
}

export const healthPath = '/.well-known/tallship/health';
/** The backend whose servers are other nodes' proxies. It gets no requests, and exists for its checks. */
export const peersBackend = 'peer-proxies';
export const peersMax = 3;
/** The port in the proxy's namespace that says whether the node is fit. Other releases ask this port too. */
export const fitnessPort = 1025;
/** Limits what tasks, which can reach the port, may take of HAProxy's connections. */
const fitnessConnectionsMax = 256;

/** A proxy learns within 2.5 s that its peer has become unfit. A single lost packet does not fail this check. */
const peerTiming = 'inter 2s fastinter 500ms downinter 1s fall 2 rise 1';
/**
 * A proxy acts on being unfit after 3 to 5 s, by which time its peers know. So of nodes that become unfit together, none steps aside for
 * another. The delay also hides a link's short outage from the load balancer.
 */
const ownTiming = 'inter 2s fastinter 1s downinter 1s fall 4 rise 1';
const hasStayedUnfit = '{ nbsrv(own-proxy) eq 0 }';
const hasFitPeer = `{ nbsrv(${peersBackend}) gt 0 }`;

/** The other proxies as servers, so that they are put into their slots as tasks are. */
export function peerServers(addresses: readonly string[]): IngressServer[] {
  const shared = { serviceId: peersBackend, weight: 1, networkId: '', port: fitnessPort };
  return addresses.map((address) => ({ ...shared, id: address, address }));
}

/** The rules of a public frontend that answer the load balancer. */
export function healthRules({ isWithdrawn }: Phase, files: ProxyFiles): string[] {
  const answer = (status: number, text: string, ...conditions: string[]): string =>
    [`http-request return ${textResponse(status, text)} if { var(txn.path) -m str ${healthPath} }`, ...conditions].join(
      ' ',
    );
  return [
    ...(isWithdrawn ? [answer(503, 'This node is shutting down.')] : []),
    ...faultsOf(files).map(({ condition, text }) => answer(503, text, hasStayedUnfit, hasFitPeer, condition)),
    // Ignore this fact without the agent, because nothing would take it back when the links return.
    answer(503, 'This node can reach no site.', hasStayedUnfit, holds('servesNoSite', files), `!${isAgentAbsent}`),
    answer(200, 'ok'),
  ];
}

/** The frontend that says whether this node is fit, and the backends that ask it and its peers. */
export function fitnessSections(
  { isWithdrawn }: Phase,
  peers: readonly IngressServer[],
  files: ProxyFiles,
): string[][] {
  return [
    [
      'frontend fitness',
      `bind 0.0.0.0:${fitnessPort} maxconn ${fitnessConnectionsMax}`,
      'option httpclose',
      'timeout http-request 5s',
      ...faultsOf(files).map(({ condition }) => `http-request return status 503 if ${condition}`),
      `http-request return status ${isWithdrawn ? 503 : 200}`,
    ],
    ['backend own-proxy', 'option httpchk', `server own 127.0.0.1:${fitnessPort} check ${ownTiming}`],
    [`backend ${peersBackend}`, 'option httpchk', `default-server check ${peerTiming}`, ...serverSlots(peers)],
  ];
}

/** What makes a node unfit. */
function faultsOf(files: ProxyFiles): { readonly condition: string; readonly text: string }[] {
  return [
    { condition: isAgentAbsent, text: 'The agent of this node does not run.' },
    { condition: holds('isSick', files), text: 'This node is sick.' },
    { condition: holds('lacksService', files), text: 'This node cannot reach a service that a site needs.' },
  ];
}

function holds(fact: keyof Standing, { healthMap }: ProxyFiles): string {
  return `{ str(${fact}),map(${healthMap}) -m found }`;
}
