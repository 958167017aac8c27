/**
 * Detects published ports that do not answer the agents' probes (`agent/telemetry/port-prober.ts`). A firewall may close a port to the other
 * nodes and leave it open to visitors, so a failed probe alone is only a risk.
 */
import { listSome } from '../../../proto/base/text/list-some.ts';
import { portProblemOf } from '../../../proto/model/health/port-problem.ts';
import type { Node, Service } from '../../../proto/model/index.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { portsAt } from '../../../proto/model/network/port-range.ts';
import { whyPortsAreUnreachable } from '../../../proto/model/network/unreachable-ports.ts';
import type { View } from '../../store/index.ts';
import { covered, flapMs, nameOf, need, suggest, type Check, type Description } from '../check.ts';
import { serviceOf, serviceRemoved } from '../checks/services.ts';
import type { Facts } from '../facts/index.ts';
import { auditMsMax } from '../facts/node-reports.ts';
import { steady, tcpPortsOf, type PortState, type ServiceState } from '../facts/port-probes.ts';
import { closedPortsOf, confirmMs, listeningOf } from './audit-checks.ts';

const kind = 'port-blocked';
/** How late a visit may be reported that came before a port closed. */
const reportLagMs = 20_000;
/** How long steady visits must be missing to count as stopped. */
const quietMs = 45_000;

interface Fault extends PortState {
  readonly node: Node;
  /** Why visitors are known to be affected. Undefined if they may not be. */
  readonly harm: string | undefined;
}

export function portBlocked({ ports, nodes }: Facts): Check {
  return {
    kind,
    delayMs: (_, state) => (state === 'ok' ? flapMs : 60_000),
    subjects: () => [],
    affected: ({ kind: changed, action, object }) => (changed === 'SERVICE' && action === 'removed' ? [object.id] : []),
    affectedByFlows: (_, { probedServiceIds }) => probedServiceIds,
    judge(view, id, { nowMs }) {
      const service = serviceOf(view, id);
      if (service === undefined) return serviceRemoved;
      const state = ports.stateOf(id);
      if (tcpPortsOf(service).length === 0) return { state: 'removed', cause: 'the service publishes no TCP port' };
      if (state === undefined || !view.tasksOfService(id).some(isServing)) return covered;
      const stored = view.get('PROBLEM', `${kind}/${id}`);
      const wasProblem = stored !== undefined && stored.start.isRisk !== true;
      const reported = closedPortsOf(view, nodes, service);
      // A probe that fails for want of a listener says nothing about a firewall.
      const openSets = reported.map(({ openPorts }) => new Set(openPorts));
      const hasListener = (port: number): boolean => openSets.every((open) => open.has(port));
      const description = describe(view, service, faultsOf(view, service, state, { nowMs, wasProblem, hasListener }));
      // `port-closed` lists a service that does not listen.
      if (description === undefined && reported.some((one) => portProblemOf(service, listeningOf(one), 0)))
        return covered;
      if (description === undefined)
        return { state: 'ok', cause: 'the published ports can be reached', windowMs: auditMsMax };
      const delay = description.isRisk === true && { listDelayMs: confirmMs };
      return { state: 'failing', description, ...delay, expiresAtMs: nowMs + auditMsMax };
    },
  };
}

function faultsOf(
  view: View,
  service: Service,
  { ports, visits }: ServiceState,
  { nowMs, wasProblem, hasListener }: { nowMs: number; wasProblem: boolean; hasListener: (port: number) => boolean },
): Fault[] {
  const hosts = new Set(view.tasksOfService(service.id).flatMap((task) => (isServing(task) ? task.nodeId : [])));
  // Whether a node without a task accepts connections, and so may be where the visitors enter.
  const hasOtherEntry = (port: number): boolean =>
    ports
      .values()
      .some((one) => one.port === port && !one.isBlocked && !hosts.has(one.nodeId) && nowMs < one.atMs + auditMsMax);
  return [...ports.values()].flatMap((state): Fault[] => {
    const { nodeId, port, fromId, atMs, openAtMs, isBlocked } = state;
    const node = view.get('NODE', nodeId);
    const target = portsAt(tcpPortsOf(service), port)[0]?.targetPort;
    if (!isBlocked || nowMs >= atMs + auditMsMax || node?.status.state !== 'READY' || target === undefined) return [];
    if (!hasListener(target)) return [];
    // Another node's answered probe has come the visitors' way, so it outweighs the node's own.
    const outside = ports.get(`${nodeId} ${port} false`);
    if (outside?.isBlocked === false && nowMs < outside.atMs + auditMsMax) return [];
    // Visits are reported by the node of the task. A node without a task passes its visitors on to any of the others.
    const reporters = hosts.has(nodeId) ? [nodeId] : [...hosts];
    const times = reporters.flatMap((id) => visits.get(`${id} ${target}`) ?? []).toSorted((a, b) => a - b);
    const lastMs = times.at(-1) ?? -Infinity;
    // A visit after the port has closed to the probes shows that the firewall admits visitors.
    if (lastMs > (openAtMs ?? -Infinity) + reportLagMs || nowMs < lastMs + quietMs)
      return (hosts.has(nodeId) && !hasOtherEntry(port)) || openAtMs === undefined
        ? []
        : [{ ...state, node, harm: undefined }];
    if (openAtMs === undefined)
      return [{ ...state, node, harm: wasProblem ? 'no visitor has reached it since' : undefined }];
    if (fromId === nodeId) return [{ ...state, node, harm: 'it worked before' }];
    const wasSteady = (times.at(-steady.reports) ?? -Infinity) > openAtMs - steady.spanMs;
    return [{ ...state, node, harm: wasSteady ? 'its visitors have stopped arriving' : undefined }];
  });
}

function describe(view: View, service: Service, faults: readonly Fault[]): Description | undefined {
  const worst = faults.find(({ harm }) => harm !== undefined) ?? faults[0];
  if (worst === undefined) return undefined;
  const { node, nodeId, port, fromId, harm } = worst;
  const [name, host, from] = [service.spec.name, nameOf(node), nameOf(view.get('NODE', fromId) ?? node)];
  const names = [...new Set(faults.map((fault) => nameOf(fault.node)))].toSorted();
  const nodeIds = [...new Set(faults.map((fault) => fault.nodeId))];
  const symptom = `node ${from} cannot connect to ${fromId === nodeId ? `its own port ${port}` : `${host}:${port}`}`;
  const taskNodeIds = view.tasksOfService(service.id).flatMap((task) => (isServing(task) ? task.nodeId : []));
  const ruledOut = whyPortsAreUnreachable(service, (id) => view.get('NETWORK', id));
  const { capAdd, privileged } = service.spec.task.container;
  const hasOwnRules = privileged || capAdd.some((one) => /^(CAP_)?NET_ADMIN$|^ALL$/i.test(one));
  const inside = hasOwnRules ? ', or the routes or the firewall that the service sets in its own container' : '';
  return {
    object: name,
    title: `a published port of service ${name} cannot be reached on ${listSome(names, 3)}`,
    cause:
      ruledOut ??
      (harm === undefined
        ? `${symptom}; whether visitors can is unknown, because a firewall may close ${port}/tcp only to the nodes`
        : `${symptom}, and ${harm}; a firewall may block ${port}/tcp${inside}`),
    remedy:
      ruledOut === undefined
        ? suggest('network trace', from, `${host}:${port}`)
        : suggest('service inspect', '--pretty', name),
    serviceIds: [service.id],
    nodeIds,
    isRisk: harm === undefined,
    grade: Math.min(999, new Set(faults.map((fault) => fault.port)).size),
    needs: [
      ...[...new Set([fromId, ...taskNodeIds])].flatMap((id) => [need('node', id), need('link', nodeId, id)]),
      ...nodeIds.map((id) => need('network', id)),
    ],
  };
}
