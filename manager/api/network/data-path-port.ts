import type { PublishedPort } from '../../../proto/gen/tallship/v1/PublishedPort.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { wireguardPortOf } from '../../../proto/model/network/encryption.ts';
import { portsAt } from '../../../proto/model/network/port-range.ts';
import type { View } from '../../store/index.ts';

const publishes = (ports: readonly PublishedPort[], port: number): boolean =>
  portsAt(ports, port).some(({ protocol }) => protocol === 'UDP');

/** Reports a service that publishes the cluster's own VXLAN or WireGuard port, because the service would capture all overlay traffic. */
export function dataPathPortProblems(view: View, { ports }: ServiceSpec): string[] {
  const port = view.cluster()?.spec.dataPathPort ?? 0;
  if (port !== 0 && publishes(ports, port)) {
    return [`port ${port}/udp is the cluster's data path port; choose another port`];
  }
  if (publishes(ports, wireguardPortOf(port)) && usesWireguard(view)) {
    return [`port ${wireguardPortOf(port)}/udp carries the cluster's encrypted traffic; choose another port`];
  }
  return [];
}

function usesWireguard(view: View): boolean {
  return (
    view.cluster()?.spec.dataPathEncryption === true || view.list('NETWORK').some(({ encrypted }) => encrypted === true)
  );
}

export function wireguardPortConflicts(view: View): string[] {
  const port = wireguardPortOf(view.cluster()?.spec.dataPathPort ?? 0);
  return view
    .list('SERVICE')
    .filter(({ ports, spec }) => publishes([...ports, ...spec.ports], port))
    .map(({ spec }) => `encryption needs port ${port}/udp, which service ${spec.name} publishes`);
}
