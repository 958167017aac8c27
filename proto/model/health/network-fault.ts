import type { Observation } from '../network/observation.ts';

/** The faults that one host's observation shows by itself. `network topology`, `network check` and the agent's audit all report them. */
export function faultsOfObservation({
  encryption,
  differences,
}: Pick<Observation, 'encryption' | 'differences'>): string[] {
  return [...(encryption?.error ? [`WireGuard could not be configured: ${encryption.error}`] : []), ...differences];
}
