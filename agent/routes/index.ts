import type { Handler, OwnApi, Route } from '../engine-api/index.ts';
import { openSwarmApi } from '../engine-api/swarm/index.ts';
import type { HostNetwork } from '../network/index.ts';
import { backupRoutes, type BackupParts } from './backup.ts';
import { contentRoutes, type ContentParts } from './content.ts';
import { controlRoute } from './control.ts';
import { importStepRoute, type ImportParts } from './import.ts';
import { leftoverRoutes, type LeftoverParts } from './leftovers.ts';
import { clusterOptions, membershipRoutes, type MembershipParts } from './membership.ts';
import { networkRoutes } from './network.ts';
import { quorumRoute } from './quorum.ts';
import { finishUpgradeRoute, type UpgradeParts } from './upgrade.ts';

type Parts = BackupParts &
  ImportParts &
  LeftoverParts &
  ContentParts &
  UpgradeParts &
  MembershipParts & { readonly network: HostNetwork };

/** The routes that the agent adds to a single host's Engine API. */
export function clusterRoutes(parts: Parts): (own: OwnApi) => Route<Handler>[] {
  return (own) => [
    ...membershipRoutes(parts),
    ...contentRoutes(parts, own.context),
    controlRoute(clusterOptions(parts)),
    quorumRoute(parts),
    finishUpgradeRoute(parts),
    ...backupRoutes(parts),
    importStepRoute(parts),
    ...leftoverRoutes(parts),
    ...networkRoutes(parts.network, parts.clock, own.context),
    ...openSwarmApi(clusterOptions(parts), own, parts.encryption),
  ];
}
