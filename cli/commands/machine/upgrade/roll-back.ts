import { AppError, toAppError } from '../../../../proto/rpc/error.ts';
import { note } from '../../../base/io.ts';
import type { Context } from '../../../context.ts';
import { collectFacts, requireUnlocked, type Facts } from '../../../machine/checks/facts.ts';
import { attemptAll, Fleet, throwFailures, waitUntilClear, withProgress, type Report } from '../../../machine/fleet.ts';
import { nodeProblem } from '../../../machine/health.ts';
import type { Host, Login } from '../../../machine/host.ts';
import { machineLock, rollbackScript } from '../../../machine/installer.ts';
import { LoginStore } from '../../../machine/logins.ts';
import { describeRollback, requireWayBack } from '../../../machine/rolling/rollback-outcome.ts';
import { rollBackInTurn, type UpgradeCluster } from '../../../machine/rolling/rolling-upgrade.ts';
import { managerAmong, throughContext, throughHost } from './cluster.ts';
import { loginsOf, loginsOfNodes, nodeOf, type HostFlags } from './hosts.ts';

/** Returns hosts to their previous release. This also works if the upgrade has broken the hosts' agents or the cluster's quorum. */
export async function rollBack(context: Context, references: readonly string[], flags: HostFlags): Promise<void> {
  const { io } = context;
  await using fleet = new Fleet(io);
  const logins = await loginsOf(context, references, flags, () => allLogins(context));
  const hosts = logins.map((login) => fleet.add(login));
  throwFailures(await fleet.connect('required'));
  const reach = (found: ReadonlyMap<Host, Facts>): UpgradeCluster => {
    const manager = managerAmong(context, found);
    return manager === undefined ? throughContext(context) : throughHost(io, manager);
  };
  // An installation continues on its host after the command was interrupted.
  await withProgress(io, hosts, async (host, report) => {
    report('checking');
    if ((await host.run(`flock -n ${machineLock} true || echo busy`)) === '') return;
    report('waiting for an installation to end');
    await host.run(`flock ${machineLock} true`);
  });
  let found = await examine(hosts);
  const broken = await findBroken(reach(found), found);
  // A host that is out of service has no health to lose, and the others cannot be restarted safely until it is back.
  await withProgress(io, broken, async (host, report) => {
    await install(host, report);
    report('checking health');
  });
  if (broken.length > 0) {
    await waitUntilClear(io, { timeoutMs: flags.timeout, stableMs: flags.monitor, pollMs: 2000 }, async () => {
      found = await examine(hosts);
      const [cluster, repaired] = [reach(found), [...found].filter(([host]) => broken.includes(host))];
      const nodes = await cluster.nodes().then((all) => repaired.map(([host, facts]) => nodeOf(host, facts, all)));
      for (const { id } of nodes) await cluster.ping(id);
      return nodes.map(nodeProblem).find(Boolean);
    });
    for (const { name } of broken) note(io, `${name}: rolled back`);
  }
  const cluster = reach(found);
  const nodes = await cluster.nodes();
  const all = [...found].map(([host, facts]) => ({
    name: host.name,
    node: nodeOf(host, facts, nodes),
    hasPreviousRelease: facts.hasPreviousRelease,
    isRolledBack: broken.includes(host),
    install: (report: Report) => install(host, report),
  }));
  requireWayBack(all, flags.identity);
  const targets = all.filter(({ hasPreviousRelease }) => hasPreviousRelease);
  await rollBackInTurn(io, cluster, targets, { timeoutMs: flags.timeout, stableMs: flags.monitor });
  note(io, describeRollback(await cluster.nodes(), targets.length + broken.length));
}

/** The logins of all nodes. Without a leader to list the nodes, these are the logins that this computer has saved. */
async function allLogins(context: Context): Promise<(Login | undefined)[]> {
  const saved = new LoginStore(context.io).inContext(context.target.name);
  const nodes = await throughContext(context)
    .nodes()
    .catch((error: unknown) => {
      const { code, message } = toAppError(error);
      if (code === 'cancelled') throw error;
      if (saved.length === 0)
        throw new AppError(code, `${message}\nName the machines to roll back, as USER@HOST.`, error);
      note(context.io, 'The managers do not answer, so the saved SSH logins are used.');
    });
  return nodes === undefined ? saved : loginsOfNodes(context, nodes);
}

async function examine(hosts: readonly Host[]): Promise<Map<Host, Facts>> {
  const found: [Host, Facts][] = [];
  const failures = await attemptAll(hosts, async (host) => {
    const facts = await collectFacts(host);
    // The new release may be why a manager cannot be unlocked.
    if (!facts.hasPreviousRelease) requireUnlocked(facts);
    found[hosts.indexOf(host)] = [host, facts];
  });
  throwFailures(failures);
  return new Map(found);
}

/** The upgraded hosts that are out of service. */
async function findBroken(cluster: UpgradeCluster, found: ReadonlyMap<Host, Facts>): Promise<Host[]> {
  const nodes = await cluster.nodes().catch(() => undefined);
  const isBroken = async (host: Host, facts: Facts): Promise<boolean> => {
    if (facts.agent === undefined || facts.agent.lockReason !== undefined) return true;
    if (nodes !== undefined) return nodeProblem(nodeOf(host, facts, nodes)) !== undefined;
    // Ask on the host too, because the cluster may be healthy and only this computer cut off from it.
    return facts.agent.isManager && (await host.run('tsctl node ls >/dev/null 2>&1 || echo failed')) !== '';
  };
  const verdicts = [...found].map(async ([host, facts]) =>
    facts.hasPreviousRelease && (await isBroken(host, facts)) ? [host] : [],
  );
  return (await Promise.all(verdicts)).flat();
}

async function install(host: Host, report: Report): Promise<void> {
  report('installing the previous release');
  await host.run(rollbackScript);
}
