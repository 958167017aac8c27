import type { Check } from '../check.ts';
import type { ProxyReports } from '../checks/proxies.ts';
import { hostUnfit, kernelTableFull, networkFault, portClosed, proxyBlocked } from './audit-checks.ts';
import type { DnsServerCheck } from './dns-servers.ts';
import { portBlocked } from './port-blocked.ts';
import { connectionsFailing, lookupsFailing } from './traffic-checks.ts';
import type { Traffic } from './traffic.ts';

/** Adds the network's checks to a list of checks, before those of the services, which may fail because they cannot reach what they need. */
export function withNetworkChecks(
  checks: readonly Check[],
  proxies: ProxyReports,
  traffic: Traffic,
  ofDns: DnsServerCheck,
): Check[] {
  return checks.toSpliced(
    checks.findIndex(({ kind }) => kind === 'crash-loop'),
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
