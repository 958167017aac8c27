import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { version } from '../../../../proto/base/version.ts';
import { isOlderThan } from '../../../../proto/model/cluster/format-version.ts';
import {
  notUpgraded,
  oldestReversibleVersion,
  unfinishedUpgradeOf,
} from '../../../../proto/model/cluster/upgrade-state.ts';
import { isOlder } from '../../../../proto/model/health/host-checks.ts';
import type { Node } from '../../../../proto/model/index.ts';
import { AppError } from '../../../../proto/rpc/error.ts';
import { note, type Io } from '../../../base/io.ts';
import type { Context } from '../../../context.ts';
import { collectFacts, requireUnlocked, type Facts } from '../../../machine/checks/facts.ts';
import { clientPath } from '../../../machine/client-path.ts';
import { Fleet, throwFailures, withProgress } from '../../../machine/fleet.ts';
import { recoveryProblem } from '../../../machine/health.ts';
import type { Host } from '../../../machine/host.ts';
import { Installer } from '../../../machine/installer.ts';
import { rollbackCommand } from '../../../machine/rolling/rollback-outcome.ts';
import { finishUpgrade, upgradeInTurn, type UpgradeTarget } from '../../../machine/rolling/rolling-upgrade.ts';
import { describeFinished, outcomeOf } from '../../../machine/rolling/upgrade-outcome.ts';
import { backupSecret, type KeyFlags } from '../../shared/backup-key.ts';
import { managerAmong, throughContext, throughHost } from './cluster.ts';
import { loginsOf, loginsOfNodes, nodeOf, type HostFlags } from './hosts.ts';

export interface UpgradeFlags extends KeyFlags, HostFlags {
  readonly archive?: string;
  readonly snapshot?: string;
  readonly reinstall?: boolean;
  readonly trial?: boolean;
}

export async function upgrade(context: Context, references: readonly string[], flags: UpgradeFlags): Promise<void> {
  const { io } = context;
  const snapshotFile = snapshotPath(io, flags.snapshot);
  const secret = await backupSecret(io, flags, 'encrypt');
  using installer = new Installer(io, flags.archive);
  await using fleet = new Fleet(io);
  const listAll = async (): ReturnType<typeof loginsOfNodes> =>
    loginsOfNodes(context, await throughContext(context).nodes());
  const hosts = (await loginsOf(context, references, flags, listAll)).map((login) => fleet.add(login));
  throwFailures(await fleet.connect('required'));
  const { found, outdated } = await examine(io, hosts, installer, flags);
  const manager = managerAmong(context, found);
  const cluster = manager === undefined ? throughContext(context, secret) : throughHost(io, manager, secret);
  const nodes = await cluster.nodes();
  const targets = new Map<string, UpgradeTarget>();
  for (const [host, facts] of found) {
    const node = nodeOf(host, facts, nodes);
    requireUpgradable(host, node, flags);
    // Stop if an already upgraded node is unhealthy, so that a rerun does not skip the host at which the previous run stopped.
    const problem = outdated.has(host) ? undefined : recoveryProblem(node);
    if (problem !== undefined) throw new AppError('failedPrecondition', `${problem}; no host was upgraded`);
    const install: UpgradeTarget['install'] = (report) => installer.install(host, facts, report, keptFor(node, flags));
    if (outdated.has(host)) targets.set(node.id, { name: host.name, node, install });
  }
  const rollback = `\`${rollbackCommand(references, flags.identity)}\``;
  if (targets.size === 0) note(io, 'Nothing to upgrade.');
  else {
    await installer.fetchNatsServer([...found].flatMap(([host, facts]) => (outdated.has(host) ? { host, facts } : [])));
    const isReversible = [...targets.values()].every(({ node }) => keptFor(node, flags) !== undefined);
    const again = flags.snapshot === undefined ? 'again' : 'again with another --snapshot file';
    const advice = isReversible
      ? `\nRun the command ${again} to continue, or ${rollback} to return to the previous release.`
      : '';
    const options = { snapshotFile, advice, timeoutMs: flags.timeout, stableMs: flags.monitor };
    await upgradeInTurn(io, cluster, [...targets.values()], options);
  }
  const wasUnfinished = [...found.values()].some(({ hasPreviousRelease }) => hasPreviousRelease);
  const after = await cluster.nodes();
  const outcome = outcomeOf({ before: nodes, after, wasUnfinished, isTrial: flags.trial });
  const finish = `\`tsctl machine upgrade --finish\`${manager === undefined ? '' : ` on ${manager.name}`}`;
  // Finishing cannot be undone, so a run that has installed nothing takes its snapshot now.
  if (outcome === 'finish' && targets.size === 0 && after.some(unfinishedUpgradeOf))
    await cluster.snapshot(snapshotFile);
  if (outcome === 'finish' && (await finishUpgrade(io, cluster, after, flags.timeout)))
    note(io, describeFinished(after));
  if (outcome === 'wait') {
    const others = notUpgraded(after).join(', ');
    const next = others === '' ? `Finish it with ${finish}` : `Upgrade ${others} too`;
    note(io, `The upgrade is not finished. ${next}, or return to the previous release with ${rollback}.`);
  }
  if (outcome === 'no trial')
    throw new AppError('failedPrecondition', '--trial: no host keeps a previous release, so there is no way back');
}

/** Collects the facts of the hosts, in the order of the hosts, and finds those that need an installation. */
async function examine(
  io: Io,
  hosts: readonly Host[],
  installer: Installer,
  { reinstall }: UpgradeFlags,
): Promise<{ found: Map<Host, Facts>; outdated: Set<Host> }> {
  const found: [Host, Facts][] = [];
  const outdated = new Set<Host>();
  await withProgress(io, hosts, async (host, report) => {
    report('checking');
    const facts = await collectFacts(host);
    if (facts.isDebianPackage)
      throw new AppError('failedPrecondition', 'Tallship was installed from a .deb; upgrade it with apt');
    requireUnlocked(facts);
    found[hosts.indexOf(host)] = [host, facts];
    if (!(await installer.isCurrent(facts)) || reinstall) outdated.add(host);
    report(outdated.has(host) ? 'will be upgraded' : 'up to date');
  });
  return { found: new Map(found), outdated };
}

/** How the node keeps its present release, or undefined if that release could not read the node's data after the upgrade. */
function keptFor(node: Node, { trial }: UpgradeFlags): 'trial' | 'reversible' | undefined {
  if (isOlderThan(node, oldestReversibleVersion)) return undefined;
  return trial ? 'trial' : 'reversible';
}

function requireUpgradable(host: Host, node: Node, flags: UpgradeFlags): void {
  const runs = `${host.name} runs ${node.description.version}`;
  if (flags.archive === undefined && isOlder(version, node.description.version))
    throw new AppError('failedPrecondition', `${runs}, which is newer than this client (${version})`);
  if (flags.trial && keptFor(node, flags) === undefined)
    throw new AppError(
      'failedPrecondition',
      `--trial: ${runs}, and only an upgrade from the release before ${version} can be rolled back; no host was upgraded`,
    );
}

function snapshotPath(io: Io, given: string | undefined): string {
  if (given === undefined)
    return clientPath(io, 'snapshots', `${new Date(io.clock.now()).toISOString().replaceAll(':', '')}.snapshot`);
  // Never overwrite the file: on a rerun, it is the only snapshot from before the upgrade.
  if (existsSync(resolve(io.cwd, given))) throw new AppError('alreadyExists', `--snapshot: ${given} already exists`);
  return resolve(io.cwd, given);
}
