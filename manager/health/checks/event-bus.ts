import { versionOf } from '../../../proto/model/cluster/format-version.ts';
import type { Node } from '../../../proto/model/index.ts';
import { flapMs, nameOf, need, suggest, unknown, type Check, type Description } from '../check.ts';
import type { Facts } from '../facts/index.ts';
import { reportMsMax } from '../facts/node-reports.ts';
import { namesText } from '../risks/risk.ts';

const subject = 'cluster';

/** Lists the nodes that are up, but whose reports do not reach the event bus on `busNodeId`. Without that node, it gives no verdict. */
export function reportsMissing({ sources: { busNodeId }, nodes: reports }: Facts): Check {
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
    affectedByStats: (_, { wasSilent }) => (wasSilent ? [subject] : []),
    judge(view, _, { nowMs, isOpen }) {
      const leader = view.get('NODE', busNodeId ?? '');
      if (leader === undefined) return unknown;
      const nodes = view.list('NODE').filter((node) => node.status.state === 'READY' && versionOf(node) >= 2);
      const dueMsOf = ({ id }: Node): number => {
        const heardAtMs = reports.heardAtMsOf(id);
        // An open problem continues until the node is heard.
        if (heardAtMs === undefined && isOpen) return nowMs;
        return Math.max(heardAtMs ?? 0, reports.readyAtMsOf(id)) + reportMsMax;
      };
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
