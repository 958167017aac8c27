import type { View } from '../../store/index.ts';
import type { Check } from '../check.ts';
import type { ProxyReports } from '../checks/domains.ts';
import { hostUnfit, kernelTableFull, networkFault, portClosed, proxyBlocked } from './audit-checks.ts';
import { dnsServerDown, type DnsServerCheck } from './dns-servers.ts';
import { portBlocked } from './port-blocked.ts';
import { connectionsFailing, lookupsFailing } from './traffic-checks.ts';
import { serviceIdOf, Traffic } from './traffic.ts';

/** The kinds of problem that a service can have because it cannot reach what it needs. Their subjects are service IDs. */
const symptomKinds = new Set([
  'crash-loop',
  'restarting',
  'tasks-failing',
  'domain-failing',
  'requests-failing',
  'requests-slow',
]);

/** Adds the network's checks to a list of checks, and names failing connections and lookups as causes of their service's other problems. */
export function withNetworkChecks(checks: readonly Check[], proxies: ProxyReports): Check[] {
  const traffic = new Traffic();
  const ofDns = dnsServerDown();
  const firstSymptom = checks.findIndex(({ kind }) => symptomKinds.has(kind));
  return checks
    .map((check) => (symptomKinds.has(check.kind) ? withTrafficCauses(check, traffic, ofDns) : check))
    .toSpliced(
      firstSymptom,
      0,
      kernelTableFull(),
      networkFault(),
      proxyBlocked(proxies),
      ofDns,
      connectionsFailing(traffic),
      lookupsFailing(traffic, ofDns),
      portClosed(),
      portBlocked(),
      hostUnfit(),
    );
}

function withTrafficCauses(check: Check, traffic: Traffic, ofDns: DnsServerCheck): Check {
  /** The causes that each failing service was last given. */
  const given = new Map<string, string>();
  const causesOf = (view: View, id: string, nowMs: number): string[] => [
    ...ofDns.causesOf(view, id),
    ...(['connections', 'lookups'] as const).flatMap((what) =>
      traffic.activeOf(id, what, nowMs).map((subject) => `${what}-failing/${subject}`),
    ),
  ];
  return {
    ...check,
    observeFlows(view, report, nowMs) {
      const sources =
        given.size === 0 ? [] : [...report.flows, ...report.dnsFailures].map(({ source }) => source.service);
      const ids = [...new Set(sources)].flatMap((name) => view.byName('SERVICE', name)?.id ?? []);
      const changed = ids.filter((id) => given.has(id) && given.get(id) !== causesOf(view, id, nowMs).join());
      return [...(check.observeFlows?.(view, report, nowMs) ?? []), ...changed];
    },
    judge(view, subject, context) {
      const verdict = check.judge(view, subject, context);
      if (verdict.state !== 'failing') {
        given.delete(subject);
        return verdict;
      }
      const causes = causesOf(view, serviceIdOf(subject), context.nowMs);
      given.set(subject, causes.join());
      const causedBy = [...(verdict.description.causedBy ?? []), ...causes];
      return { ...verdict, description: { ...verdict.description, causedBy } };
    },
  };
}
