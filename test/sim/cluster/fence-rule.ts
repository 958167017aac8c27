import { needsLease } from '../../../proto/model/outage.ts';
import type { SimulatedHost } from '../agent/host.ts';
import { Violation } from '../violation.ts';

/** Looks at the containers of every host, including hosts that are cut off or have no agent. */
export function findDoubleRun(agents: readonly SimulatedHost[]): Violation | undefined {
  const fenced = agents.flatMap((agent) => agent.running()).filter(needsLease);
  for (const [slot, tasks] of Map.groupBy(fenced, (task) => `${task.serviceName}.${task.slot}`)) {
    const hosts = tasks.map(({ nodeId }) => nodeId);
    if (hosts.length > 1)
      return new Violation('no fenced service runs twice', `${slot} runs on ${hosts.join(' and ')}`);
  }
  return undefined;
}
