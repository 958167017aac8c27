import type { RaftNode } from '../../raft/index.ts';
import type { Check } from '../check.ts';
import type { HostProbes } from '../host-probes.ts';
import { withNetworkChecks } from '../network/index.ts';
import type { RepositoryProbe } from '../repository-probe.ts';
import type { PastReports } from '../request-history.ts';
import { createRiskChecks } from '../risks/index.ts';
import { deployStuck } from '../risks/stuck-deploy.ts';
import { backupFailed, rehearsalFailed } from './backups.ts';
import { withCauses, withFailedDependency } from './causes.ts';
import { certificateExpiring, certificateFailed } from './certificates.ts';
import { Denials } from './denials.ts';
import { domainFailing, proxyFailed, type ProxyReports } from './domains.ts';
import { withHostAdvice } from './host-advice.ts';
import { dockerCopyRunning, importUnfinished } from './imports.ts';
import { jobLate } from './jobs.ts';
import { LinkCheck } from './links.ts';
import { floatingIpDown } from './floating-ips.ts';
import { diskLow, hostSick, managerUnreachable, nodeDown, poolLow } from './nodes.ts';
import { managerNotVoting, networkUnencrypted, upgradeUnfinished, versionsMixed } from './membership.ts';
import { dataMissing } from './missing-data.ts';
import { notifyFailing } from './notify-targets.ts';
import { moveFailed, restoreFailed } from './operations.ts';
import { requestChecks } from './requests.ts';
import { restarting } from './restarts.ts';
import { withRestoreAdvice } from './restore-advice.ts';
import { crashLoop, deployFailed, updateFailed } from './services.ts';
import { withStaleProxies } from './stale-proxies.ts';
import { tasksFailing } from './tasks.ts';
import { throughRestarts } from './through-restarts.ts';
import { copyLate, failover, volumeUnavailable } from './volumes.ts';

/** What the checks read besides the store and the nodes' reports. */
export interface CheckSources {
  readonly proxyReports: ProxyReports;
  readonly pastStats: PastReports | undefined;
  readonly hostProbes: HostProbes;
  readonly repositoryProbe: RepositoryProbe | undefined;
  readonly raft?: Pick<RaftNode, 'status'> | undefined;
}

/** The checks of one leader term. Entries are listed in this order, so a cause comes before its effects. */
export function createChecks({ proxyReports, pastStats, hostProbes, repositoryProbe, raft }: CheckSources): Check[] {
  const denials = new Denials();
  const erring = new Set<string>();
  const ofDomains = domainFailing(proxyReports, denials, erring);
  const ofData = (check: Check): Check => withRestoreAdvice(check, repositoryProbe);
  const checks: Check[] = [
    withHostAdvice(nodeDown, hostProbes),
    hostSick,
    managerUnreachable(raft),
    managerNotVoting,
    new LinkCheck('link-down'),
    new LinkCheck('link-degraded'),
    diskLow(),
    poolLow(),
    { ...proxyFailed(proxyReports), observeProxy: (_, nodeId) => [nodeId] },
    withHostAdvice(floatingIpDown, hostProbes),
    withHostAdvice(ofData(volumeUnavailable), hostProbes),
    ofData(dataMissing),
    importUnfinished,
    dockerCopyRunning(),
    ...[crashLoop, restarting, withHostAdvice(ofData(tasksFailing), hostProbes), jobLate].map(withCauses),
    withCauses({
      ...withStaleProxies(throughRestarts(ofDomains), hostProbes),
      observeFlows: (view, report, nowMs) => denials.observe(view, report, nowMs),
      observeProxy: (view) => ofDomains.subjects(view),
    }),
    ...requestChecks(ofDomains, pastStats, erring).map(withCauses),
    certificateFailed,
    certificateExpiring,
    withFailedDependency(deployFailed),
    updateFailed,
    deployStuck(),
    withHostAdvice(moveFailed, hostProbes),
    ofData(restoreFailed),
    failover,
    withHostAdvice(copyLate, hostProbes),
    ofData(backupFailed),
    rehearsalFailed,
    notifyFailing,
    ...createRiskChecks(repositoryProbe, hostProbes),
  ];
  return [...withNetworkChecks(checks, proxyReports), upgradeUnfinished, versionsMixed, networkUnencrypted];
}
