import { tsctl } from '../../../proto/base/text/command-line.ts';
import { buildName, version } from '../../../proto/base/version.ts';
import { unfinishedUpgradeOf } from '../../../proto/model/cluster/upgrade-state.ts';
import { isOlder } from '../../../proto/model/health/host-checks.ts';
import type { Node } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { RollingTarget } from './rolling.ts';

interface RollbackHost extends RollingTarget {
  readonly hasPreviousRelease: boolean;
  /** Whether this command has already rolled the host back, because it was out of service. */
  readonly isRolledBack: boolean;
}

/** The command that rolls back the named machines, or all of them. */
export function rollbackCommand(machines: readonly string[], identity: string | undefined): string {
  return tsctl(
    'machine',
    'upgrade',
    '--rollback',
    ...(identity === undefined ? [] : ['--identity', identity]),
    ...machines,
  );
}

/**
 * Throws if a host runs the new release and keeps no previous one, because the rollback would then leave the versions mixed. If no host is
 * left to roll back, the new release is this client's version, unless the other hosts have returned to that build.
 */
export function requireWayBack(hosts: readonly RollbackHost[], identity: string | undefined): void {
  const buildOf = ({ node }: RollbackHost): string => buildName(node.description);
  const targets = hosts.filter(({ hasPreviousRelease }) => hasPreviousRelease);
  const previousBuilds = hosts.filter(({ isRolledBack }) => isRolledBack).map(buildOf);
  const isNew = (host: RollbackHost): boolean =>
    targets.length > 0
      ? targets.map(buildOf).includes(buildOf(host))
      : !isOlder(host.node.description.version, version);
  const stuck = hosts.filter(
    (host) => !host.hasPreviousRelease && isNew(host) && !previousBuilds.includes(buildOf(host)),
  );
  if (stuck.length === 0) return;
  const lines = stuck.map((host) => `${host.name} runs ${buildOf(host)}, and keeps no previous release`);
  const names = targets.map(({ name }) => name);
  const advice =
    names.length === 0 ? '' : ` To roll back only the other hosts, run \`${rollbackCommand(names, identity)}\`.`;
  const cause = `A host has none once its upgrade is finished, or if it has joined since the upgrade.${advice}`;
  throw new AppError('failedPrecondition', [...lines, cause].join('\n'));
}

export function describeRollback(all: readonly Node[], rolledBack: number): string {
  const nodes = all.filter(({ status }) => status.hasLeft !== true);
  const groups = [...Map.groupBy(nodes, ({ description }) => buildName(description))];
  const builds = groups.map(([build, own]) => {
    const hostnames = own.map(({ description }) => description.hostname).toSorted();
    return `${build} on ${hostnames.join(', ')}`;
  });
  const isWhole = groups.length === 1 && !nodes.some(unfinishedUpgradeOf);
  const result = rolledBack === 0 ? 'Nothing to roll back. ' : isWhole ? 'The upgrade is rolled back. ' : '';
  return `${result}The cluster runs ${builds.join('; ')}.`;
}
