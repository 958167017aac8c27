/** Judges what the proxy of a node without an agent serves. That proxy avoids its node's tasks, but knows only its last list of the others. */
import type { Node, Service } from '../../../proto/model/index.ts';
import { formatRoute } from '../../../proto/model/routes/domain-name.ts';
import { domainOf } from '../../../proto/model/routes/routes.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { isStandby, needsTasks } from '../../routes/index.ts';
import type { View } from '../../store/index.ts';
import { nameOf, need, type Check, type Description } from '../check.ts';
import { probePeriodMs } from '../facts/host-probes.ts';
import type { Facts } from '../facts/index.ts';
import { nodeRecoveryStep } from '../remedies/nodes.ts';
import { routesText } from './services.ts';
import { silentIngressNodes } from './silent-proxies.ts';

/** Adds to the check of the domains that a proxy which still runs on a node that is down uses an outdated list of a service's tasks. */
export function withStaleProxies(check: Check, { hosts, nodes: reports }: Facts): Check {
  return {
    ...check,
    judge(view, id, context) {
      const verdict = check.judge(view, id, context);
      const service = view.get('SERVICE', id);
      if (service === undefined || verdict.state === 'failing' || verdict.state === 'removed') return verdict;
      // A domain that is down on every node is the entry of `crash-loop` or `tasks-failing`. An open entry stays, so that it does not flap.
      if (verdict.state === 'unknown' && !context.isOpen && !view.tasksOfService(id).some(isServing)) return verdict;
      const nodes = silentIngressNodes(view);
      if (nodes.length === 0) return verdict;
      const expiresAtMs = Math.min(verdict.expiresAtMs ?? Infinity, context.nowMs + probePeriodMs);
      for (const node of nodes) {
        const liveness = hosts.livenessOf(node);
        const step = liveness === 'host' || liveness === 'agent' ? nodeRecoveryStep(node, liveness) : undefined;
        if (step === undefined) continue;
        // The node's proxy knows the tasks that were ready when the node last reported.
        const found = describe(view, service, node, reports.heardAtMsOf(node.id) ?? node.updatedAtMs);
        if (found !== undefined)
          return { state: 'failing', description: { ...found, remedy: step.remedy }, expiresAtMs };
      }
      return { ...verdict, expiresAtMs };
    },
  };
}

/** Returns undefined if the node's proxy knows a task elsewhere that is still ready, because it then uses that one. */
function describe(
  view: View,
  service: Service,
  node: Node,
  heardAtMs: number,
): Omit<Description, 'remedy'> | undefined {
  const routes =
    domainOf(service)?.routes.filter((one) => needsTasks(view, one) && !isStandby(view, service, one)) ?? [];
  const tasks = view.tasksOfService(service.id);
  const serving = tasks.filter((task) => task.nodeId !== node.id && isServing(task));
  const hasOwn = tasks.some(({ nodeId, status }) => nodeId === node.id && status.state === 'RUNNING');
  const knowsOther = serving.some(({ status }) => status.goodSinceMs <= heardAtMs);
  if (routes.length === 0 || knowsOther) return undefined;
  const name = nameOf(node);
  const outcome = hasOwn
    ? `it knows no other task than the old one on ${name}, which cannot look up names and which nothing checks`
    : 'every task that it knows has ended, so the requests that arrive there fail';
  return {
    object: service.spec.name,
    title: `${routesText(routes)} ${hasOwn ? `served unchecked on ${name}` : 'failing in part'}`,
    cause: `the proxy on ${name} gets no updates; ${outcome}`,
    serviceIds: [service.id],
    nodeIds: [node.id],
    parts: routes.map(formatRoute),
    isHarmless: hasOwn,
    needs: [need('node', node.id)],
  };
}
