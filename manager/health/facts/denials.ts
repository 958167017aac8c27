import { hostsOf } from '../../../proto/model/routes/routes.ts';
import type { NodeReport } from '../../../proto/model/health/telemetry.ts';
import type { View } from '../../store/index.ts';

/** How long a denied connection is remembered. It is as long as a proxy remembers failed requests. */
const keptMs = 60_000;

export interface Denial {
  readonly text: string;
  /** The names of the services that `text` names. */
  readonly mentions: readonly string[];
  readonly expiresAtMs: number;
}

/** The last connection that a network policy denied to each service with a domain. It may be why the service's requests fail. */
export class Denials {
  readonly #byService = new Map<string, Denial>();

  /** Records the denied connections in a node's report. Returns the IDs of the services that they affect. */
  observe(view: View, { flows }: Pick<NodeReport, 'flows'>, nowMs: number): string[] {
    for (const [id, { expiresAtMs }] of this.#byService) if (expiresAtMs <= nowMs) this.#byService.delete(id);
    return flows.flatMap(({ source, destination, port, protocol, denial }) => {
      const service = denial?.audit === false ? view.byName('SERVICE', source.service) : undefined;
      if (denial === undefined || service === undefined || hostsOf(service).length === 0) return [];
      const target = `${destination.service || destination.name || destination.address} ${port}/${protocol}`;
      const text = `its connections to ${target} are denied by ${denial.rule}`;
      const mentions = destination.service === '' ? [] : [destination.service];
      this.#byService.set(service.id, { text, mentions, expiresAtMs: nowMs + keptMs });
      return [service.id];
    });
  }

  get(serviceId: string, nowMs: number): Denial | undefined {
    const denial = this.#byService.get(serviceId);
    return denial !== undefined && denial.expiresAtMs > nowMs ? denial : undefined;
  }
}
