import type { RaftNode } from '../../raft/index.ts';
import type { RequestHistory } from '../../routes/index.ts';
import type { Check } from '../check.ts';
import type { HostProbes } from '../host-probes.ts';
import { dnsServerDown } from '../network/dns-servers.ts';
import { withNetworkChecks } from '../network/index.ts';
import { Traffic } from '../network/traffic.ts';
import type { Probes } from '../remedies/index.ts';
import type { RepositoryProbe } from '../repository-probe.ts';
import { createRiskChecks } from '../risks/index.ts';
import { deployStuck } from '../risks/stuck-deploy.ts';
import { backupFailed, rehearsalFailed } from './backups.ts';
import { withCauses, withFailedDependency } from './causes.ts';
import { certificateExpiring, certificateFailed } from './certificates.ts';
import { Denials } from './denials.ts';
import { domainFailing } from './domains.ts';
import { reportsMissing } from './event-bus.ts';
import { withHostState, withNodeRecovery } from '../remedies/host-advice.ts';
import { dockerCopyRunning, importUnfinished } from './imports.ts';
import { stateOutdated, type NodesAhead } from './history.ts';
import { jobLate } from './jobs.ts';
import { LinkCheck } from './links.ts';
import { floatingIpDown } from './floating-ips.ts';
import { diskLow, hostSick, managerUnreachable, nodeDown, poolLow } from './nodes.ts';
import { managerNotVoting, networkUnencrypted, upgradeUnfinished, versionsMixed } from './membership.ts';
import { dataMissing } from './missing-data.ts';
import { notifyFailing } from './notify-targets.ts';
import { moveFailed, restoreFailed } from './operations.ts';
import { proxyFailed, type ProxyReports } from './proxies.ts';
import { requestChecks } from './requests.ts';
import { restarting } from './restarts.ts';
import { crashLoop, deployFailed, updateFailed } from './services.ts';
import { withStaleProxies } from './stale-proxies.ts';
import { tasksFailing } from './tasks.ts';
import { throughRestarts } from './through-restarts.ts';
import { copyLate, failover, volumeUnavailable } from './volumes.ts';
import { releaseWorse } from './worse-release.ts';

/** What the checks read besides the store and the nodes' reports. */
export interface CheckSources {
  readonly proxyReports: ProxyReports;
  readonly requests: RequestHistory;
  readonly hostProbes: HostProbes;
  readonly repositoryProbe: RepositoryProbe | undefined;
  readonly raft?: Pick<RaftNode, 'status'> | undefined;
  readonly history?: NodesAhead | undefined;
  readonly busNodeId?: string | undefined;
}

export function probesOf(hosts: HostProbes, repository: RepositoryProbe | undefined): Probes {
  return { livenessOf: (node) => hosts.livenessOf(node), repository: () => repository?.access ?? 'open' };
}

/** The checks of one leader term. Entries are listed in this order, so a cause comes before its effects. */
export function createChecks({
  proxyReports,
  requests,
  hostProbes,
  repositoryProbe,
  raft,
  history,
  busNodeId,
}: CheckSources): Check[] {
  const denials = new Denials();
  const traffic = new Traffic();
  const ofDns = dnsServerDown();
  const links = [new LinkCheck('link-down', history), new LinkCheck('link-degraded', history)];
  const ofService = (check: Check): Check => withCauses(check, traffic, ofDns, links);
  const failingServiceIds = new Set<string>();
  const ofDomains = domainFailing(proxyReports, requests, denials, failingServiceIds);
  const probes = probesOf(hostProbes, repositoryProbe);
  const checks: Check[] = [
    stateOutdated(history, raft),
    withHostState(nodeDown, hostProbes),
    hostSick,
    managerUnreachable(raft),
    managerNotVoting,
    ...links,
    diskLow(),
    poolLow(),
    reportsMissing(busNodeId),
    { ...proxyFailed(proxyReports), observeProxy: (_, nodeId) => [nodeId] },
    withNodeRecovery(floatingIpDown, probes),
    volumeUnavailable(probes),
    dataMissing(probes),
    importUnfinished,
    dockerCopyRunning(),
    ...[crashLoop, restarting, tasksFailing(probes, traffic.frozen), jobLate].map(ofService),
    ofService({
      ...withStaleProxies(throughRestarts(ofDomains), hostProbes),
      observeFlows: (view, report, nowMs) => denials.observe(view, report, nowMs),
      observeProxy: (view) => ofDomains.subjects(view),
    }),
    ofService(releaseWorse(requests)),
    ...requestChecks(ofDomains, requests, failingServiceIds).map(ofService),
    certificateFailed,
    certificateExpiring,
    withFailedDependency(deployFailed(probes)),
    updateFailed,
    deployStuck(),
    moveFailed(probes),
    restoreFailed(probes),
    failover,
    withNodeRecovery(copyLate, probes),
    backupFailed(probes),
    rehearsalFailed,
    notifyFailing,
    ...createRiskChecks(repositoryProbe, probes),
  ];
  return [
    ...withNetworkChecks(checks, proxyReports, traffic, ofDns),
    upgradeUnfinished,
    versionsMixed,
    networkUnencrypted,
  ];
}
