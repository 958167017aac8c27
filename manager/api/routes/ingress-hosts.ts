import type { FreedPorts } from '../../../proto/gen/tallship/v1/FreedPorts.ts';
import type { IngressSpec } from '../../../proto/gen/tallship/v1/IngressSpec.ts';
import type { Node } from '../../../proto/model/index.ts';
import { ingressPorts, ingressSettingsOf, isIngressNode } from '../../../proto/model/routes/ingress-settings.ts';
import { activeRoutes } from '../../../proto/model/routes/routes.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { portsAt } from '../../../proto/model/network/port-range.ts';
import type { View } from '../../store/index.ts';
import { namesOf, shortList, type Findings } from '../cluster/host-conflicts.ts';
import { canBeProbed, probeHosts } from '../cluster/probe-hosts.ts';
import type { OpenTunnel } from '../tunnel.ts';

export interface IngressChange {
  readonly before: View;
  readonly after: View;
  /** Ingress settings to use instead of those in `after`. */
  readonly settings?: IngressSpec;
  readonly freed?: FreedPorts | undefined;
}

/** Checks that no host program listens on the proxy's ports, on the nodes where a change would start the proxy. */
export async function checkIngressHosts(
  open: OpenTunnel,
  { before, after, settings, freed }: IngressChange,
): Promise<Findings> {
  const running = new Set(proxyNodes(before, ingressSettingsOf(before)).map(({ id }) => id));
  const nodes = proxyNodes(after, settings ?? ingressSettingsOf(after)).filter(({ id }) => !running.has(id));
  // Skip the ports that a service published before the change. If the service keeps such a port, the store reports the conflict. If the
  // service gives the port up, the listener on it is the agent's own, and is no conflict.
  const published = before.lookup('SERVICE', 'ingress-port').flatMap(({ spec }) => spec.ports);
  const ports = ingressPorts.filter((port) => !portsAt(published, port).some(({ mode }) => mode === 'INGRESS'));
  if (nodes.length === 0 || ports.length === 0) return { errors: [], warnings: [] };
  const reports = await probeHosts(open, nodes, { ports }, freed);
  const isLeaving = (name: string): boolean => name !== '' && after.byName('SERVICE', name) === undefined;
  const taken = nodes.flatMap(({ id, description }) =>
    (reports.get(id)?.listeners ?? [])
      .filter(({ protocol, serviceName }) => protocol === 'tcp' && !isLeaving(serviceName))
      .map(({ owner, port }) => `${owner || 'a program'} on ${description.hostname} has port ${port}`),
  );
  const silent = nodes.filter((node) => canBeProbed(node) && !reports.has(node.id));
  const advice = 'stop it, or choose other nodes with `tsctl ingress configure --constraint`';
  const conflict = `domains need ports 80 and 443, but ${shortList([...new Set(taken)])}; ${advice}`;
  return {
    errors: taken.length === 0 ? [] : [new AppError('portTaken', conflict)],
    warnings: silent.length === 0 ? [] : [`${namesOf(silent)} did not answer; ports 80 and 443 were not checked there`],
  };
}

function proxyNodes(view: View, settings: IngressSpec): Node[] {
  if (activeRoutes(view.routedServices()).length === 0) return [];
  return view.list('NODE').filter((node) => isIngressNode(node, settings));
}
