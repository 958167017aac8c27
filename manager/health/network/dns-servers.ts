/** Lists the upstream DNS servers that the agents find silent (`agent/dns/upstream-monitor.ts`). */
import { listSome } from '../../../proto/base/text/list-some.ts';
import type { View } from '../../store/index.ts';
import { flapMs, nameOf, need, suggest, type Check, type Need } from '../check.ts';
import { memberOf } from '../checks/nodes.ts';
import type { Facts } from '../facts/index.ts';
import { auditMsMax } from '../facts/node-reports.ts';

const kind = 'dns-server-down';

/** Names servers that are fallbacks for each other. */
function subjectOf({ addresses }: { readonly addresses: readonly string[] }): string {
  return addresses.toSorted().join();
}

interface Finding {
  readonly nodeId: string;
  readonly subject: string;
  readonly serviceIds: readonly string[];
}

function findingsOf(view: View, { nodes }: Facts, nowMs: number): Finding[] {
  return nodes.silentServers(nowMs).flatMap(([nodeId, servers]) =>
    servers.map((one) => ({
      nodeId,
      subject: subjectOf(one),
      serviceIds: one.services.flatMap((name) => view.byName('SERVICE', name)?.id ?? []),
    })),
  );
}

/** The silent servers that a service has asked. */
export function silentServersOf(view: View, facts: Facts, serviceId: string, nowMs: number): Need[] {
  const own = findingsOf(view, facts, nowMs).filter(({ serviceIds }) => serviceIds.includes(serviceId));
  return own.map(({ subject }) => need('dns', subject));
}

export function dnsServerDown(facts: Facts): Check {
  return {
    kind,
    // A restarted agent needs a moment to find the servers silent again.
    delayMs: (_, state) => (state === 'ok' ? auditMsMax : flapMs),
    listDelayMs: 0,
    subjects: () => [],
    affected: () => [],
    affectedByFlows: (_, { report }) => [...report.silentDnsServers.map(subjectOf), ...facts.verdicts.watched(kind)],
    judge(view, subject, { nowMs }) {
      const found = findingsOf(view, facts, nowMs).flatMap((one) => {
        const node = memberOf(view, one.nodeId);
        return node !== undefined && one.subject === subject ? { ...one, node } : [];
      });
      if (found.length === 0) return { state: 'ok', cause: 'no node finds it silent any more', windowMs: auditMsMax };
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
        expiresAtMs: nowMs + auditMsMax,
      };
    },
  };
}
