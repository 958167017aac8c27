/**
 * Sidecars are containers that use another container's network namespace, as with `network_mode: service:vpn`. Their addresses, policies
 * and flows are those of the namespace's owner, so the network commands look at the owner when a user names a sidecar.
 */
import type { Service } from '../../proto/model/index.ts';

/** The name of the service whose network namespace the service `name` uses. That is `name` itself unless it is a sidecar. */
export function networkOwnerOf(services: readonly Service[], name: string): string {
  const chain = new Set([name]);
  for (const one of chain) {
    const mode = services.find(({ spec }) => spec.name === one)?.spec.task.container.networkMode ?? '';
    if (mode.startsWith('service:')) chain.add(mode.slice('service:'.length));
  }
  return [...chain].at(-1) ?? name;
}

export const sharesNetwork = (sidecar: string, owner: string): string => `${sidecar} uses the network of ${owner}`;
