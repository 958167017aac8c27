import type { ProxyStatus } from '../../../proto/gen/tallship/v1/ProxyStatus.ts';
import { runsProxy } from '../../../proto/model/routes/ingress-nodes.ts';
import { ingressSettingsOf } from '../../../proto/model/routes/ingress-settings.ts';
import { failingStatuses } from '../../../proto/model/routes/request-stats.ts';
import type { View } from '../../store/index.ts';

function hasFault({ error, refused, tasks }: ProxyStatus): boolean {
  const { faults = [], suspects = [], flaws = [], drops = [], answers } = tasks ?? {};
  if (answers?.bad.some(({ status }) => failingStatuses.has(status))) return true;
  return (
    error !== '' || Object.keys(refused).length + faults.length + suspects.length + flaws.length + drops.length > 0
  );
}

/** The last status of each proxy, by node ID. */
export class ProxyReports {
  readonly #statuses = new Map<string, ProxyStatus>();

  get(nodeId: string): ProxyStatus | undefined {
    return this.#statuses.get(nodeId);
  }

  /** Records a proxy's status, and returns whether the checks must run again. That is the case only while some proxy reports a fault. */
  observe(nodeId: string, status: ProxyStatus | undefined): boolean {
    const needsCheck = this.#statuses.values().some(hasFault) || (status !== undefined && hasFault(status));
    if (status === undefined) this.#statuses.delete(nodeId);
    else this.#statuses.set(nodeId, status);
    return needsCheck;
  }

  /**
   * Returns the statuses of the nodes that currently run a proxy. The others are filtered out, because a node that stops being an ingress
   * node does not withdraw its status.
   */
  current(view: View): Map<string, ProxyStatus> {
    const entries = this.#statuses.entries().filter(([id]) => {
      const node = view.get('NODE', id);
      return node !== undefined && runsProxy(node, ingressSettingsOf(view));
    });
    return new Map(entries);
  }
}
