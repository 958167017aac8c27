import type { Network, Service } from '../index.ts';

/** Why nothing reaches a service's published ports, if its networks rule that out. */
export function whyPortsAreUnreachable(
  { spec }: Pick<Service, 'spec'>,
  networkOf: (id: string) => Network | undefined,
): string | undefined {
  const networks = spec.task.networks.map(({ network }) => networkOf(network)?.spec);
  if (spec.ports.length === 0 || networks.length === 0 || !networks.every((one) => one?.internal)) return undefined;
  const names = networks.map((one) => one?.name).join(', ');
  return `its networks (${names}) are all internal, so nothing reaches its published ports; add a network that is not internal, or remove the ports`;
}
