/** Lists what the agents find when they check their own hosts (`agent/telemetry/host-auditor.ts`). */
import { listSome } from '../../../proto/base/text/list-some.ts';
import type { ClosedPorts } from '../../../proto/gen/tallship/v1/ClosedPorts.ts';
import type { NodeAudit } from '../../../proto/gen/tallship/v1/NodeAudit.ts';
import { isPublished, portProblemOf, startMsMax } from '../../../proto/model/health/port-problem.ts';
import { logsRemedy } from '../../../proto/model/health/task-advice.ts';
import type { Node, Service } from '../../../proto/model/index.ts';
import type { Listening } from '../../../proto/model/network/observation.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import type { View } from '../../store/index.ts';
import { watchedServicesOn } from '../alert-history.ts';
import { covered, flapMs, nameOf, need, suggest, type Check, type Description, type Verdict } from '../check.ts';
import { memberOf } from '../checks/nodes.ts';
import { serviceOf, serviceRemoved } from '../checks/services.ts';
import type { Facts } from '../facts/index.ts';
import { auditMsMax } from '../facts/node-reports.ts';
import type { ProxyProbe } from '../facts/proxy-probes.ts';
import type { ProblemKind } from '../kinds.ts';

/** How long a fault must be reported to be listed. Two audits must have seen it, because the agent repairs most drift by itself. */
export const confirmMs = 45_000;
/** For how long a request that a proxy has served shows that its ports are reachable. */
const servedMs = 10 * 60_000;
/**
 * For a proxy that has served nothing since its ports were found blocked: how long its requests must be missing, and how much longer the
 * fault must last to be listed. The agent needs up to 25 seconds to report the ports, and visitors' harm must be listed within a minute.
 */
const cutOff = { quietMs: 15_000, listDelayMs: 20_000 } as const;
/** How long a restarted agent may need to confirm the findings about its host again. It reports none until then. */
const reexaminedMs = 180_000;
const nodeRemoved: Verdict = { state: 'removed', cause: 'the node is no longer in the cluster' };

/** A check of each node's own audit. `isFaulty` selects the audits that `describe` is called for. */
export function nodeCheck(
  { nodes, verdicts }: Facts,
  kind: ProblemKind,
  isFaulty: (audit: NodeAudit, view: View) => boolean,
  describe: (audit: NodeAudit, node: string, view: View) => Omit<Description, 'object'> | string,
  listDelayMs = confirmMs,
): Check {
  return {
    kind,
    delayMs: (_, state) => (state === 'ok' ? flapMs : 60_000),
    subjects: () => [],
    affected: ({ kind: changed, object }) =>
      changed === 'NODE' && verdicts.isWatched(kind, object.id) ? [object.id] : [],
    affectedByFlows: (view, { report: { nodeId, audit } }) =>
      audit !== undefined && (isFaulty(audit, view) || verdicts.isWatched(kind, nodeId)) ? [nodeId] : [],
    judge(view, nodeId, { nowMs }) {
      const node = memberOf(view, nodeId);
      const report = nodes.auditOf(nodeId);
      if (node === undefined) return nodeRemoved;
      if (report === undefined || node.status.state !== 'READY' || nowMs >= report.atMs + auditMsMax) return covered;
      if (!isFaulty(report.value, view)) return { state: 'ok', cause: 'the node no longer reports it' };
      const [object, expiresAtMs] = [nameOf(node), report.atMs + auditMsMax];
      const found = describe(report.value, object, view);
      if (typeof found === 'string') return { state: 'unknown', unchecked: found, expiresAtMs };
      return {
        state: 'failing',
        description: { object, nodeIds: [nodeId], ...found },
        listDelayMs,
        expiresAtMs,
      };
    },
  };
}

export function networkFault(facts: Facts): Check {
  return nodeCheck(
    facts,
    'network-fault',
    ({ networkFaults, error }) => networkFaults.length > 0 || error !== '',
    ({ networkFaults, hostFindings, error }, node) =>
      networkFaults.length === 0
        ? `node ${node} could not check its network: ${error}`
        : {
            title: `the network of node ${node} is faulty`,
            // Name a small MTU first, because the kernel then refuses IPv6 addresses, which shows only as drift.
            cause: [
              ...hostFindings.filter(({ check }) => check === 'mtu').map(({ detail }) => `mtu: ${detail}`),
              listSome(networkFaults, 2),
            ].join('; '),
            remedy: suggest('network check'),
          },
  );
}

export function kernelTableFull(facts: Facts): Check {
  return nodeCheck(
    facts,
    'kernel-table-full',
    ({ tables }) => tables.length > 0,
    ({ tables }, node) => {
      const full = tables.filter(({ isFull }) => isFull);
      const shown = full.length > 0 ? full : tables;
      const usage = shown.map(({ name, entries, limit }) => `${name} has ${entries} of ${limit} entries`);
      const settings = shown.map(({ sysctl, limit }) => `${sysctl}=${2 * limit}`).join(' ');
      return {
        title: `a kernel table of node ${node} is ${full.length > 0 ? 'full' : 'nearly full'}`,
        cause: `${usage.join(', ')}, and a full table drops packets; on ${node}, run \`sysctl -w ${settings}\``,
        remedy: suggest('doctor'),
        isRisk: full.length === 0,
      };
    },
  );
}

/** Lists what the checks of `doctor` find on a node. They are risks, because any harm that they cause is listed by its symptom. */
export function hostUnfit(facts: Facts): Check {
  const ofFindings = nodeCheck(
    facts,
    'host-unfit',
    ({ hostFindings }) => hostFindings.length > 0,
    ({ hostFindings }, node, view) => {
      const found = hostFindings.filter(({ status }) => status !== 'unchecked');
      const details = (found.length > 0 ? found : hostFindings).map(({ check, detail }) => `${check}: ${detail}`);
      if (found.length === 0) return `node ${node} could not check its host: ${details.join('; ')}`;
      const managers = found.some(({ check }) => check === 'reachability')
        ? view.list('NODE').filter(({ manager }) => manager)
        : [];
      return {
        title: `node ${node} fails a check of its host`,
        cause: details.join('; '),
        failedChecks: found.map(({ check }) => check),
        remedy: suggest('doctor'),
        isRisk: true,
        grade: found.length + 10 * found.filter(({ status }) => status === 'error').length,
        needs: managers.map(({ id }) => need('manager', id)),
      };
    },
  );
  return { ...ofFindings, delayMs: (_, state) => (state === 'ok' ? reexaminedMs : 60_000) };
}

/** Detects services that do not listen on a published port. */
export function portClosed({ nodes, verdicts }: Facts): Check {
  const kind = 'port-closed';
  return {
    kind,
    delayMs: () => flapMs,
    subjects: () => [],
    affected({ kind: changed, object }) {
      const id = changed === 'TASK' ? object.serviceId : object.id;
      return verdicts.isWatched(kind, id) ? [id] : [];
    },
    affectedByFlows: (view, { report: { nodeId, audit } }) => [
      ...(audit?.closedPorts ?? []).flatMap(({ service }) => view.byName('SERVICE', service)?.id ?? []),
      ...watchedServicesOn(view, verdicts, kind, nodeId),
    ],
    judge(view, id, { nowMs }) {
      const service = serviceOf(view, id);
      if (service === undefined) return serviceRemoved;
      for (const ports of closedPortsOf(view, nodes, service)) {
        const description = describePorts(view, service, ports, nowMs);
        if (description !== undefined) return { state: 'failing', description };
      }
      return { state: 'ok', cause: 'no published port is closed', windowMs: auditMsMax };
    },
  };
}

/** The reports of a service's containers that do not listen on a published port. */
export function closedPortsOf(view: View, nodes: Facts['nodes'], { id, spec }: Service): ClosedPorts[] {
  return [...new Set(view.tasksOfService(id).map(({ nodeId }) => nodeId))]
    .flatMap((nodeId) => nodes.auditOf(nodeId)?.value.closedPorts ?? [])
    .filter(({ service }) => service === spec.name);
}

export function listeningOf({ openPorts, loopbackPorts, lastingPorts }: ClosedPorts): Listening {
  const listeners = [
    ...openPorts.map((port) => ({ port, loopback: false })),
    ...loopbackPorts.map((port) => ({ port, loopback: true })),
  ];
  return { listeners, lastingPorts };
}

function describePorts(view: View, service: Service, ports: ClosedPorts, nowMs: number): Description | undefined {
  const { containerId, openPorts } = ports;
  const task = view.tasksOfService(service.id).find(({ status }) => status.containerId === containerId);
  if (task === undefined || !isServing(task) || task.specVersion !== service.specVersion) return undefined;
  // Allow for the age of the audit too, which may have read the ports while the task was starting.
  const ageMs = nowMs - (task.status.goodSinceMs || task.status.atMs) - confirmMs;
  const problem = ageMs < startMsMax ? undefined : portProblemOf(service, listeningOf(ports), ageMs);
  if (problem === undefined) return undefined;
  const { name } = service.spec;
  return {
    object: name,
    title: `service ${name} does not listen on a published port`,
    cause: problem.text,
    remedy: logsRemedy(name),
    serviceIds: [service.id],
    // If another published port works, the closed one is often spare, such as a debugger's.
    isRisk: openPorts.some((port) => isPublished(service, port)),
  };
}

/** Detects nodes whose proxy runs, but cannot be reached from another node. */
export function proxyBlocked({ proxies, proxyProbes, verdicts }: Facts): Check {
  const kind = 'proxy-blocked';
  return {
    kind,
    delayMs: (_, state) => (state === 'ok' ? flapMs : 60_000),
    subjects: () => [],
    affected: ({ kind: changed, action, object }) => (changed === 'NODE' && action === 'removed' ? [object.id] : []),
    affectedByFlows: (_, { report: { audit } }) =>
      (audit?.proxyProbes ?? []).flatMap(({ nodeId, blockedPorts }) =>
        blockedPorts.length > 0 || verdicts.isWatched(kind, nodeId) ? nodeId : [],
      ),
    judge(view, nodeId, { nowMs }) {
      const node = memberOf(view, nodeId);
      if (node === undefined) return nodeRemoved;
      if (view.routedServices().length === 0) return { state: 'removed', cause: 'no service has a domain' };
      const [probe, status] = [proxyProbes.lastOf(nodeId), proxies.get(nodeId)];
      if (probe === undefined || nowMs >= probe.atMs + auditMsMax || node.status.state !== 'READY') return covered;
      if (probe.blockedPorts.length === 0) return { state: 'ok', cause: 'the proxy is reachable again' };
      if (status?.serving !== true || status.error !== '') return covered;
      // A firewall may admit only a load balancer, and then the proxy gets requests although no node can reach it.
      const stored = view.get('PROBLEM', `${kind}/${nodeId}`);
      const lastMs = proxyProbes.servedAtMsOf(nodeId);
      // Visitors are known to be affected only if their requests stopped when the ports were closed.
      const isAdmitting = lastMs > probe.sinceMs + confirmMs;
      const hadVisitors = probe.wasReached && lastMs > probe.sinceMs - servedMs;
      const isHarmful = !isAdmitting && (hadVisitors || (stored !== undefined && stored.start.isRisk !== true));
      // A later request may have come over a connection that was already open, or through the firewall, so that case needs more time.
      const { quietMs, listDelayMs } =
        isHarmful && lastMs <= probe.sinceMs
          ? cutOff
          : { quietMs: isHarmful ? auditMsMax : servedMs, listDelayMs: confirmMs };
      if (nowMs - lastMs < quietMs) return { state: 'ok', cause: 'the proxy gets requests' };
      const description = describeBlocked(view, node, probe, isHarmful);
      return { state: 'failing', description, listDelayMs, expiresAtMs: probe.atMs + auditMsMax };
    },
  };
}

function describeBlocked(
  view: View,
  node: Node,
  { blockedPorts, fromId }: ProxyProbe,
  isHarmful: boolean,
): Description {
  const from = view.get('NODE', fromId);
  const object = nameOf(node);
  const effect = isHarmful
    ? ', and its visitors have stopped arriving;'
    : '; it gets no requests, so whether visitors can connect is unknown; if they cannot,';
  return {
    object,
    isRisk: !isHarmful,
    title: `the proxy of node ${object} cannot be reached${isHarmful ? '' : ' from another node'}`,
    cause: `node ${from === undefined ? fromId : nameOf(from)} cannot connect to it${effect} allow inbound ${blockedPorts.join(',')}/tcp in the firewall of ${object}`,
    remedy: suggest('doctor'),
    serviceIds: view.routedServices().map(({ id }) => id),
    nodeIds: [node.id],
    needs: [need('link', node.id, fromId), need('network', node.id)],
  };
}
