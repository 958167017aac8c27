import type { PublishedPort } from '../../gen/tallship/v1/PublishedPort.ts';
import type { Service } from '../objects.ts';
import { PortIndex } from './port-index.ts';
import { fixedPorts } from './port-range.ts';

export type PortOwner = Pick<Service, 'spec' | 'ports' | 'removing'>;

/** The ports that a service holds: those in its spec, and those that the allocator has given it. */
export function heldPorts({ spec, ports, removing }: PortOwner): PublishedPort[] {
  return removing ? [] : fixedPorts([...spec.ports, ...ports]);
}

/** The ports that a service holds in the routing mesh. Every node listens on them, so no other service may have one. */
export function heldMeshPorts(service: PortOwner): PublishedPort[] {
  return heldPorts(service).filter(({ mode }) => mode === 'INGRESS');
}

/** Divides a service's allocated ports into those that its spec still asks for, and those that the allocator has yet to free. */
export function divideAllocated({ spec, ports }: PortOwner): Record<'kept' | 'stale', PublishedPort[]> {
  const wanted = new PortIndex(spec.ports);
  const hasSameMode = (a: PublishedPort, b: PublishedPort): boolean => a.mode === b.mode;
  return { kept: wanted.inside(ports, hasSameMode), stale: wanted.outside(ports, hasSameMode) };
}
