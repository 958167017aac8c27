import type { Observation } from '../network/observation.ts';

/** The faults that one host's observation shows by itself. `network topology`, `network check` and the agent's audit all report them. */
export function faultsOfObservation({
  encryption,
  differences,
}: Pick<Observation, 'encryption' | 'differences'>): string[] {
  return [...(encryption?.error ? [`WireGuard could not be configured: ${encryption.error}`] : []), ...differences];
}

/** Finds the addresses of a host that belong to other nodes. `owners` has the nodes' hostnames by their tunnel addresses. */
export function foreignAddresses(
  host: string,
  addresses: readonly string[],
  owners: ReadonlyMap<string | undefined, string>,
): { address: string; problem: string }[] {
  return addresses.flatMap((address) => {
    const owner = owners.get(address) ?? host;
    const problem = `duplicate address ${address}: it belongs to node ${owner}, but ${host} has it too`;
    return owner === host ? [] : [{ address, problem }];
  });
}
