import type { Check } from '../check.ts';
import type { Facts } from '../facts/index.ts';
import { hostUnfit, kernelTableFull, networkFault, portClosed, proxyBlocked } from '../network/audit-checks.ts';
import { dnsServerDown } from '../network/dns-servers.ts';
import { portBlocked } from '../network/port-blocked.ts';
import { connectionsFailing, lookupsFailing } from '../network/traffic-checks.ts';
import type { Probes } from '../remedies/index.ts';
import type { RepositoryProbe } from '../repository-probe.ts';
import { createRiskChecks } from '../risks/index.ts';
import { deployStuck } from '../risks/stuck-deploy.ts';
import { backupFailed, rehearsalFailed } from './backups.ts';
import { withCauses, withFailedDependency } from './causes.ts';
import { certificateExpiring, certificateFailed } from './certificates.ts';
import { domainFailing } from './domains.ts';
import { reportsMissing } from './event-bus.ts';
import { withHostState, withNodeRecovery } from '../remedies/host-advice.ts';
import { dockerCopyRunning, importUnfinished } from './imports.ts';
import { stateOutdated } from './history.ts';
import { jobLate } from './jobs.ts';
import { linkCheck } from './links.ts';
import { floatingIpDown } from './floating-ips.ts';
import { diskLow, hostSick, managerUnreachable, nodeDown, poolLow } from './nodes.ts';
import { managerNotVoting, networkUnencrypted, upgradeUnfinished, versionsMixed } from './membership.ts';
import { dataMissing } from './missing-data.ts';
import { notifyFailing } from './notify-targets.ts';
import { moveFailed, restoreFailed } from './operations.ts';
import { proxyFailed } from './proxies.ts';
import { requestChecks } from './requests.ts';
import { restarting } from './restarts.ts';
import { crashLoop, deployFailed, updateFailed } from './services.ts';
import { withStaleProxies } from './stale-proxies.ts';
import { tasksFailing } from './tasks.ts';
import { throughRestarts } from './through-restarts.ts';
import { copyLate, failover, volumeUnavailable } from './volumes.ts';
import { releaseWorse } from './worse-release.ts';

export function probesOf({ hosts }: Facts, repository: RepositoryProbe | undefined): Probes {
  return { livenessOf: (node) => hosts.livenessOf(node), repository: () => repository?.access ?? 'open' };
}

/** The checks of one leader term. They are judged and listed in this order, so a cause comes before its effects. */
export function createChecks(facts: Facts, repositoryProbe?: RepositoryProbe): Check[] {
  const { raft, requests } = facts.sources;
  const probes = probesOf(facts, repositoryProbe);
  const ofServices = [
    crashLoop,
    restarting,
    tasksFailing(probes, facts.traffic.frozen),
    jobLate,
    withStaleProxies(throughRestarts(domainFailing(facts), facts), facts),
    releaseWorse(requests),
    ...requestChecks(facts),
  ];
  return [
    stateOutdated(facts),
    withHostState(nodeDown, facts.hosts),
    hostSick,
    managerUnreachable(raft),
    managerNotVoting,
    linkCheck('link-down', facts),
    linkCheck('link-degraded', facts),
    diskLow(facts),
    poolLow(facts),
    reportsMissing(facts),
    proxyFailed(facts),
    withNodeRecovery(floatingIpDown, probes),
    volumeUnavailable(probes),
    dataMissing(probes),
    importUnfinished,
    dockerCopyRunning(facts),
    kernelTableFull(facts),
    networkFault(facts),
    proxyBlocked(facts),
    dnsServerDown(facts),
    connectionsFailing(facts),
    lookupsFailing(facts),
    portClosed(facts),
    portBlocked(facts),
    hostUnfit(facts),
    ...ofServices.map((check) => withCauses(check, facts)),
    certificateFailed,
    certificateExpiring,
    withFailedDependency(deployFailed(probes)),
    updateFailed,
    deployStuck(facts),
    moveFailed(probes),
    restoreFailed(probes),
    failover,
    withNodeRecovery(copyLate, probes),
    backupFailed(probes),
    rehearsalFailed,
    notifyFailing,
    ...createRiskChecks(facts, repositoryProbe, probes),
    upgradeUnfinished,
    versionsMixed,
    networkUnencrypted,
  ];
}
