import type { Check } from '../check.ts';
import type { Facts } from '../facts/index.ts';
import { withNodeRecovery } from '../remedies/host-advice.ts';
import type { Probes } from '../remedies/index.ts';
import type { RepositoryProbe } from '../repository-probe.ts';
import { backupOnSameHost, backupPaused, backupUnprotected, backupUnreachable, noBackup } from './backups.ts';
import { clockSkew } from './clocks.ts';
import { domainRemoved } from './removed-domains.ts';
import { caExpiring, credentialExpiring, nodeCertificateExpiring } from './expiry.ts';
import { dataLeftBehind } from './left-data.ts';
import { nodeDrained, serviceStopped } from './left-off.ts';
import { memoryLimit, memoryLow } from './memory.ts';
import { failoverUnready, lostWrites, membersShareHost } from './replication.ts';
import { separateVolume } from './separate-volumes.ts';
import { singleHost } from './single-host.ts';
import { bindFilling, diskFilling, poolFilling } from './space.ts';

/** The checks for protection that has lapsed and for harm that is coming, for one leader term. They follow the checks of their causes. */
export function createRiskChecks(facts: Facts, repositoryProbe: RepositoryProbe | undefined, probes: Probes): Check[] {
  return [
    backupPaused,
    withNodeRecovery(backupUnreachable(repositoryProbe), probes),
    lostWrites(facts),
    separateVolume,
    dataLeftBehind,
    diskFilling(facts),
    poolFilling(facts),
    bindFilling(facts),
    memoryLow(facts),
    memoryLimit(facts),
    clockSkew(facts),
    caExpiring,
    nodeCertificateExpiring(facts),
    credentialExpiring,
    noBackup,
    backupUnprotected,
    backupOnSameHost,
    failoverUnready,
    membersShareHost,
    singleHost(facts),
    serviceStopped,
    domainRemoved,
    nodeDrained,
  ];
}
