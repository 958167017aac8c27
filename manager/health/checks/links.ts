import type { View } from '../../store/index.ts';
import { covered, nameOf, need, nodeFlapMs, suggest, unknown } from '../check.ts';
import type { Check, Context, Description, Verdict } from '../check.ts';
import type { Facts } from '../facts/index.ts';
import { linkReportMsMax, type LinkKind } from '../facts/links.ts';
import { memberOf } from './nodes.ts';

/** The cause of each link problem, by kind of problem and state of the path. */
const faults: Record<LinkKind, Partial<Record<string, string>>> = {
  'link-down': { down: 'both nodes are up, but no probe passes between them on the overlay network' },
  'link-degraded': {
    'mtu-blackhole': 'large packets are dropped between them, and the MTU cannot be lowered',
    lossy: 'some probes are lost between them on the overlay network',
  },
};

/** Judges the overlay path between two nodes by their probes. The subject is both IDs, sorted. */
export function linkCheck(kind: LinkKind, facts: Facts): Check {
  return {
    kind,
    delayMs: nodeFlapMs,
    subjects: () => [],
    affected: (event) =>
      event.kind === 'NODE' ? facts.verdicts.watched(kind).filter((link) => hasEnd(link, event.object.id)) : [],
    affectedByFlows: (_, { links }) => links,
    judge(view, link, context) {
      const verdict = judgeLink(kind, facts, view, link, context);
      if (verdict.state !== 'failing') return verdict;
      return { ...verdict, description: withOtherLinks(kind, facts, view, link, verdict.description) };
    },
  };
}

function hasEnd(link: string, nodeId: string): boolean {
  return link.split('/').includes(nodeId);
}

/** Faulty links that share a node are one incident, which the oldest of them stands for. */
function withOtherLinks(kind: LinkKind, facts: Facts, view: View, link: string, description: Description): Description {
  // A link to a node that refuses the leader says nothing about the network of its other end.
  const refusingIds = facts.sources.history?.idsAhead() ?? [];
  const isRefused = (one: string): boolean => refusingIds.some((id) => hasEnd(one, id));
  const ends = link.split('/').map((nodeId) => {
    const known = facts.links.faultyLinksOf(kind, nodeId);
    const links = refusingIds.length === 0 ? known : new Set(known.values().filter((one) => !isRefused(one)));
    const [oldest = link] = links;
    return { node: memberOf(view, nodeId), oldest, count: links.size + Number(!links.has(link)) };
  });
  const [hub, peer] = ends.toSorted((a, b) => b.count - a.count);
  if (isRefused(link) || hub?.node === undefined || hub.count < 2) return description;
  const { oldest } = hub;
  const name = nameOf(hub.node);
  const finding = `; ${hub.count} links of ${name} have this fault, so check the firewall and the network of ${name}`;
  const hasHub = hub.count !== peer?.count;
  const cause = description.cause + (hasHub ? finding : '');
  if (oldest !== link) return { ...description, cause, needs: [need('link', oldest)] };
  // One link does not break another, so the entry above the others is named after what they have in common.
  const state = kind === 'link-down' ? 'down' : 'degraded';
  const title = hasHub
    ? `the network of node ${name} is ${state} towards ${hub.count} nodes`
    : `the network between several nodes is ${state}`;
  return { ...description, title, cause: `${description.title}: ${cause}`, needs: [] };
}

function judgeLink(kind: LinkKind, { links }: Facts, view: View, link: string, { nowMs, isOpen }: Context): Verdict {
  const [a, b] = link.split('/').map((id) => memberOf(view, id));
  if (a === undefined || b === undefined) return { state: 'removed', cause: 'a node is no longer in the cluster' };
  const fresh = links.freshReportsOf(link, nowMs);
  const [cause] = fresh.flatMap(({ value }) => value.flatMap((state) => faults[kind][state] ?? []));
  // Leave a node that is down to `node-down`, so that it is one problem and not one for each of its peers.
  if (a.status.state !== 'READY' || b.status.state !== 'READY') return covered;
  if (fresh.length === 0) return unknown;
  const expiresAtMs = Math.min(...fresh.map(({ atMs }) => atMs)) + linkReportMsMax;
  const isDown = kind === 'link-down';
  if (cause === undefined)
    return {
      state: 'ok',
      cause: isDown ? 'probes are answered again' : 'the link is no longer degraded',
      ...(isOpen && { expiresAtMs }),
    };
  const names = [nameOf(a), nameOf(b)].toSorted();
  const description = {
    object: names.join(','),
    title: `the link between ${names.join(' and ')} is ${isDown ? 'down' : 'degraded'}`,
    cause,
    remedy: suggest('network trace', ...names),
    nodeIds: [a.id, b.id],
    // A node without a session does not learn its peers' addresses and keys.
    needs: [need('sessions', a.id), need('sessions', b.id)],
    isCritical: isDown,
  };
  return { state: 'failing', description, expiresAtMs };
}
