import { versionOf } from '../../../proto/model/cluster/format-version.ts';
import type { Node } from '../../../proto/model/index.ts';
import { flapMs, nameOf, need, suggest, unknown, type Check, type Description } from '../check.ts';
import { reportMsMax } from '../risks/node-stats.ts';
import { namesText } from '../risks/risk.ts';

const subject = 'cluster';

/** Lists the nodes that are up, but whose reports do not reach the event bus on `busNodeId`. Without that node, it gives no verdict. */
export function reportsMissing(busNodeId: string | undefined): Check {
  /** When each ready node last reported, or else when it was first found to be ready. */
  const heardAtMs = new Map<string, number>();
  return {
    kind: 'reports-missing',
    delayMs: () => flapMs,
    // List the problem at once, because several reports are missing by then.
    listDelayMs: 0,
    subjects: () => [subject],
    affected: (event) =>
      event.kind === 'NODE' &&
      (event.action === 'removed' || event.object.status.state !== event.previous?.status.state)
        ? [subject]
        : [],
    observeStats(_, { nodeId }, nowMs) {
      const wasSilent = nowMs >= (heardAtMs.get(nodeId) ?? nowMs) + reportMsMax;
      heardAtMs.set(nodeId, nowMs);
      return wasSilent ? [subject] : [];
    },
    judge(view, _, { nowMs, isOpen }) {
      const leader = view.get('NODE', busNodeId ?? '');
      if (leader === undefined) return unknown;
      const nodes = view.list('NODE').filter((node) => node.status.state === 'READY' && versionOf(node) >= 2);
      for (const id of new Set(heardAtMs.keys()).difference(new Set(nodes.map((node) => node.id))))
        heardAtMs.delete(id);
      // A new leader takes the silence of an open problem to continue until it hears from the nodes.
      const isInherited = isOpen && heardAtMs.size === 0;
      for (const { id } of nodes) if (!heardAtMs.has(id)) heardAtMs.set(id, isInherited ? nowMs - reportMsMax : nowMs);
      const dueMsOf = ({ id }: Node): number => (heardAtMs.get(id) ?? nowMs) + reportMsMax;
      const silent = nodes.filter((node) => dueMsOf(node) <= nowMs);
      const expiresAtMs = Math.min(nowMs + reportMsMax, ...nodes.map(dueMsOf).filter((atMs) => atMs > nowMs));
      const [first] = silent;
      if (first === undefined) return { state: 'ok', cause: "the nodes' reports arrive again", expiresAtMs };
      const description = silent.length === nodes.length ? ofBus(leader) : ofNodes(first, silent);
      return { state: 'failing', description, expiresAtMs };
    },
  };
}

const effect = 'so disks, memory, links and requests are not checked, and logs may be late';

function ofBus(leader: Node): Description {
  return {
    object: subject,
    title: `the event bus on node ${nameOf(leader)} does not work`,
    cause: `no node's reports arrive, ${effect}; the agent's log says why nats-server fails`,
    remedy: suggest('machine ssh', nameOf(leader), 'sudo', 'journalctl', '-u', 'tsagent', '-n', '50'),
    needs: [need('node', leader.id), need('disk', leader.id)],
  };
}

function ofNodes(first: Node, silent: readonly Node[]): Description {
  return {
    object: subject,
    title: `no reports arrive from ${namesText(silent.map(nameOf))}`,
    cause: `the agent answers, but does not reach the event bus on the managers' ports 4222 and 6222, ${effect}`,
    remedy: suggest('doctor', nameOf(first)),
    needs: silent.flatMap(({ id }) => [need('node', id), need('network', id), need('manager', id)]),
  };
}
