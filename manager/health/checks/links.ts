import type { NodeReport } from '../../../proto/model/health/telemetry.ts';
import type { ChangeEvent, View } from '../../store/index.ts';
import { covered, nameOf, need, nodeFlapMs, suggest, unknown, type Check, type Verdict } from '../check.ts';
import type { NodesAhead } from './history.ts';
import { memberOf } from './nodes.ts';

/**
 * How long a probe report counts. It is longer than the period of reports, and shorter than the notification delay, so that a single report
 * never decides.
 */
const freshMs = 20_000;

/** The cause of each link problem, by kind of problem and state of the path. */
const faults = {
  'link-down': { down: 'both nodes are up, but no probe passes between them on the overlay network' },
  'link-degraded': {
    'mtu-blackhole': 'large packets are dropped between them, and the MTU cannot be lowered',
    lossy: 'some probes are lost between them on the overlay network',
  },
} as const;

interface Observation {
  /** The cause of the fault, or undefined if the path does not have this kind of fault. */
  readonly cause: string | undefined;
  readonly atMs: number;
}

/** Judges the overlay path between two nodes by their probes. The subject is both IDs, sorted. */
export class LinkCheck implements Check {
  readonly kind: keyof typeof faults;
  readonly delayMs = nodeFlapMs;
  readonly #history: NodesAhead | undefined;
  /** The observations by subject and reporting node. Healthy links are not kept, unless their problem is still open. */
  readonly #links = new Map<string, Map<string, Observation>>();
  /** The subjects of each node's faulty links, oldest first. */
  readonly #faulty = new Map<string, Set<string>>();

  constructor(kind: keyof typeof faults, history?: NodesAhead) {
    this.#history = history;
    this.kind = kind;
  }

  /** Records the paths in a node's report. Returns the subjects whose verdict may have changed. */
  observeFlows(_: View, { nodeId, paths }: Pick<NodeReport, 'nodeId' | 'paths'>, nowMs: number): string[] {
    // A peer counts as faulty if any of its paths is, because it can have both an unencrypted and an encrypted path.
    const causes: Partial<Record<string, string>> = faults[this.kind];
    const faulty = new Map(
      paths.filter(({ state }) => causes[state]).map((path) => [path.peerNodeId, causes[path.state]]),
    );
    if (faulty.size === 0 && this.#links.size === 0) return [];
    return paths.flatMap(({ peerNodeId }) => {
      const subject = [nodeId, peerNodeId].toSorted().join('/');
      const cause = faulty.get(peerNodeId);
      if (cause !== undefined || this.#links.has(subject)) this.#track(subject).set(nodeId, { cause, atMs: nowMs });
      return this.#links.has(subject) ? [subject] : [];
    });
  }

  /** The IDs of the nodes to which a node has a link with this fault. */
  faultyPeersOf(nodeId: string): string[] {
    return [...(this.#faulty.get(nodeId) ?? [])].flatMap((subject) => subject.split('/').filter((id) => id !== nodeId));
  }

  subjects(): string[] {
    return [];
  }

  affected({ kind, object }: ChangeEvent): string[] {
    return kind === 'NODE' ? [...this.#links.keys()].filter((subject) => subject.includes(object.id)) : [];
  }

  judge(view: View, subject: string, context: { nowMs: number; isOpen: boolean }): Verdict {
    const verdict = this.#judgeLink(view, subject, context);
    // A link to a node that refuses the leader says nothing about the network of its other end.
    const refusingIds = this.#history?.idsAhead() ?? [];
    const isRefused = (link: string): boolean => refusingIds.some((id) => link.split('/').includes(id));
    const ends = subject.split('/').map((nodeId) => {
      const links = this.#faulty.get(nodeId) ?? new Set<string>();
      if (verdict.state === 'failing') links.add(subject);
      else if (verdict.state !== 'unknown' || verdict.isCovered === true) links.delete(subject);
      if (links.size > 0) this.#faulty.set(nodeId, links);
      else this.#faulty.delete(nodeId);
      return {
        node: memberOf(view, nodeId),
        links: refusingIds.length === 0 ? links : new Set(links.values().filter((one) => !isRefused(one))),
      };
    });
    const [hub, peer] = ends.toSorted((a, b) => b.links.size - a.links.size);
    if (verdict.state !== 'failing' || isRefused(subject) || hub?.node === undefined || hub.links.size < 2)
      return verdict;
    // Faulty links that share a node are one incident, which the oldest of them stands for.
    const [oldest = subject] = hub.links;
    const { description } = verdict;
    const name = nameOf(hub.node);
    const finding = `; ${hub.links.size} links of ${name} have this fault, so check the firewall and the network of ${name}`;
    const hasHub = hub.links.size !== peer?.links.size;
    const cause = description.cause + (hasHub ? finding : '');
    if (oldest !== subject)
      return {
        ...verdict,
        description: { ...description, cause, needs: [need('link', oldest)] },
      };
    // One link does not break another, so the entry above the others is named after what they have in common.
    const state = this.kind === 'link-down' ? 'down' : 'degraded';
    const title = hasHub
      ? `the network of node ${name} is ${state} towards ${hub.links.size} nodes`
      : `the network between several nodes is ${state}`;
    const ofLink = `${description.title}: ${cause}`;
    return { ...verdict, description: { ...description, title, cause: ofLink, needs: [] } };
  }

  #judgeLink(view: View, subject: string, { nowMs, isOpen }: { nowMs: number; isOpen: boolean }): Verdict {
    const [a, b] = subject.split('/').map((id) => memberOf(view, id));
    const fresh = [...this.#track(subject).values()].filter(({ atMs }) => nowMs < atMs + freshMs);
    const cause = fresh.find((one) => one.cause !== undefined)?.cause;
    if (a === undefined || b === undefined || (!isOpen && cause === undefined)) this.#links.delete(subject);
    if (a === undefined || b === undefined) return { state: 'removed', cause: 'a node is no longer in the cluster' };
    // Leave a node that is down to `node-down`, so that it is one problem and not one for each of its peers.
    if (a.status.state !== 'READY' || b.status.state !== 'READY') return covered;
    if (fresh.length === 0) return unknown;
    const expiresAtMs = Math.min(...fresh.map(({ atMs }) => atMs)) + freshMs;
    const isDown = this.kind === 'link-down';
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

  #track(subject: string): Map<string, Observation> {
    const observations = this.#links.get(subject) ?? new Map<string, Observation>();
    this.#links.set(subject, observations);
    return observations;
  }
}
