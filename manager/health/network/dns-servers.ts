/** Lists the upstream DNS servers that the agents find silent (`agent/dns/upstream-monitor.ts`). */
import { listSome } from '../../../proto/base/text/list-some.ts';
import type { NodeReport } from '../../../proto/model/health/telemetry.ts';
import type { View } from '../../store/index.ts';
import { covered, flapMs, nameOf, need, suggest, type Check, type Need } from '../check.ts';
import { memberOf } from '../checks/nodes.ts';
import { freshMs } from './audit-checks.ts';

const kind = 'dns-server-down';

interface Finding {
  /** The addresses of servers that are fallbacks for each other. */
  readonly subject: string;
  readonly serviceIds: readonly string[];
}

export interface DnsServerCheck extends Check {
  /** The silent servers that a service has asked. */
  readonly neededBy: (serviceId: string) => Need[];
}

export function dnsServerDown(): DnsServerCheck {
  /** The latest report of each node that has silent servers. */
  const nodes = new Map<string, { readonly findings: readonly Finding[]; readonly atMs: number }>();
  let startedAtMs: number | undefined;
  const record = (view: View, { nodeId, silentDnsServers }: NodeReport, atMs: number): string[] => {
    const before = nodes.get(nodeId)?.findings ?? [];
    const findings = silentDnsServers.map(({ addresses, services }) => ({
      subject: addresses.toSorted().join(),
      serviceIds: services.flatMap((name) => view.byName('SERVICE', name)?.id ?? []),
    }));
    if (findings.length > 0) nodes.set(nodeId, { findings, atMs });
    else nodes.delete(nodeId);
    return [...before, ...findings].map(({ subject }) => subject);
  };
  return {
    kind,
    // A restarted agent needs a moment to find the servers silent again.
    delayMs: (_, state) => (state === 'ok' ? freshMs : flapMs),
    listDelayMs: 0,
    subjects: () => [],
    affected: () => [],
    observeFlows: record,
    neededBy(serviceId) {
      const own = [...nodes.values()].flatMap(({ findings }) =>
        findings.filter((one) => one.serviceIds.includes(serviceId)),
      );
      return own.map(({ subject }) => need('dns', subject));
    },
    judge(view, subject, { nowMs, isOpen }) {
      startedAtMs ??= nowMs;
      for (const [id, { atMs }] of nodes) if (nowMs >= atMs + freshMs) nodes.delete(id);
      const found = [...nodes].flatMap(([id, { findings }]) => {
        const node = memberOf(view, id);
        return findings.flatMap((one) => (node !== undefined && one.subject === subject ? { ...one, node } : []));
      });
      if (found.length === 0)
        return isOpen && nowMs < startedAtMs + freshMs
          ? { ...covered, expiresAtMs: startedAtMs + freshMs }
          : { state: 'ok', cause: 'no node finds it silent any more' };
      const object = subject.replaceAll(',', ', ');
      const names = listSome(found.map(({ node }) => nameOf(node)).toSorted(), 5);
      const serviceIds = [...new Set(found.flatMap((one) => one.serviceIds))];
      return {
        state: 'failing',
        description: {
          object,
          title: subject.includes(',')
            ? `the DNS servers ${object} do not answer`
            : `the DNS server ${object} does not answer`,
          cause: `containers on ${names} cannot look up names outside the cluster`,
          remedy: suggest('network check'),
          nodeIds: [...new Set(found.map(({ node }) => node.id))],
          serviceIds,
          isRisk: serviceIds.length === 0,
        },
        expiresAtMs: nowMs + freshMs,
      };
    },
  };
}
