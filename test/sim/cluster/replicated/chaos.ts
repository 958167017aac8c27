import { createRandom } from '../../../../proto/base/random.ts';
import type { ChaosOptions, Outcome } from '../../raft/chaos.ts';
import { chooseFaults } from '../../raft/faults.ts';
import { hostFaults, powerCycle, request, tell, tooMuch } from '../chaos.ts';
import { WholeCluster } from '../whole.ts';
import { outage, outageWithOldCopy, storageFaults } from './faults.ts';
import { renewalFaults, varyHosts } from './renewal-faults.ts';
import { ReplicatedRules } from './rules.ts';
import { awaitCopies, destroyOwner, failsOver, settle, type Run } from './settle.ts';
import { checkOnTrial, trialFormats } from '../trial.ts';
import { slowDown } from './slow-disks.ts';
import {
  backUp,
  configureBackups,
  createDatabase,
  label,
  labelsOf,
  promote,
  userActionsOf,
  type Setup,
} from './users.ts';

/** Worlds from this seed on also have slow disks, and every third of them runs during an upgrade on trial. */
const firstSlowSeed = 1000;
/** From this seed on, other services share the database's volume. They update start-first, unless the upgrade is on trial. */
const firstSharedSeed = 2000;
/** From this seed on, the standbys renew leases, as in a new cluster. Such a cluster has no upgrade on trial, and always fails over by itself. */
const firstRenewalSeed = 3000;

function isOnTrial(seed: number): boolean {
  return seed >= firstSlowSeed && seed < firstRenewalSeed && seed % 3 === 1;
}

function setupOf(seed: number): Setup {
  const random = createRandom(seed + 0x5eed);
  const automatic = seed % 5 === 0 ? 'fast' : 'auto';
  const setup: Setup = {
    managers: seed % 7 === 0 ? 2 : 3,
    sources: seed % 4 === 1 ? ['data', 'log'] : ['data'],
    hasBackups: seed % 2 === 0 || seed % 8 === 1,
    intervalMs: 3000,
    maxAgeMs: random() < 0.4 ? 8000 : 300_000,
    copies: random() < 0.3 ? 3 : 2,
    failover: random() < 0.7 ? automatic : 'manual',
    isLabelledAtFirst: random() < 0.5,
    ...(seed >= firstSharedSeed && { sharedOrder: isOnTrial(seed) ? 'STOP_FIRST' : 'START_FIRST' }),
    ...(seed >= firstRenewalSeed && { standbyRenewal: true, managers: 3, failover: automatic }),
  };
  return { ...setup, isIntervalOfCluster: seed % 2 === 1 && setup.failover === 'auto' && setup.maxAgeMs > 30_000 };
}

/** One database on replicated volumes, whose users promote, move, drain, back up and restore while hosts and managers fail. */
export async function runReplicatedChaos({ seed, listener, only, troubleMs = 40_000 }: ChaosOptions): Promise<Outcome> {
  const setup = setupOf(seed);
  const rules: ReplicatedRules = new ReplicatedRules(setup, () => cluster);
  const options = {
    seed,
    managers: setup.managers,
    hosts: 3,
    databases: rules,
    ...(isOnTrial(seed) && { formats: trialFormats }),
  };
  const cluster: WholeCluster = new WholeCluster({ ...options, ...(listener && { listener }) });
  const { managers } = cluster;
  const run = { cluster, rules, setup };
  if (seed >= firstRenewalSeed) varyHosts(cluster, seed);
  const phases = [
    begin,
    ...(seed >= firstSlowSeed ? [slowDown] : []),
    () => disrupt(run, troubleMs, only),
    settle,
    ...(failsOver(setup) && seed % 3 === 0 ? [destroyOwner] : []),
  ];
  for (const phase of phases) if (managers.violation === undefined) await phase(run);
  if (managers.violation === undefined && isOnTrial(seed)) checkOnTrial(cluster);
  const { digest, tally, nowMs } = managers.world;
  const summary = `${managers.ledger.count} transactions, ${rules.rows.count} rows in ${(nowMs / 1000).toFixed(0)} s`;
  return { violation: managers.violation, digest, summary, tally };
}

async function begin(run: Run): Promise<void> {
  const { cluster, rules, setup } = run;
  const { managers } = cluster;
  await cluster.begin();
  request(cluster, createDatabase(setup));
  if (setup.hasBackups) request(cluster, configureBackups);
  await managers.run(10_000, () => rules.rows.count > 5);
  if (setup.hasBackups) request(cluster, backUp);
  request(cluster, label(setup, labelsOf(setup)));
  // The other runs meet their first faults during the conversion and the first copy.
  if (managers.world.chance(0.75)) await awaitCopies(run);
}

async function disrupt({ cluster, rules, setup }: Run, troubleMs: number, only: ChaosOptions['only']): Promise<void> {
  const { managers, hosts } = cluster;
  const { world } = managers;
  const actions = userActionsOf(setup);
  // The reported times are the leader's, and are compared with the true ones.
  const likely = chooseFaults(only, (name) => ![...tooMuch, 'clockJump'].includes(name) && world.chance(0.3));
  const faultShare = world.between(0.15, 0.5);
  // Commands rarely leave the cluster the time to fail over by itself.
  const isPatient = world.chance(0.5);
  const endMs = world.nowMs + 2 * troubleMs;
  while (world.nowMs < endMs && managers.violation === undefined) {
    await managers.run(world.between(0, 3000));
    const owner = rules.current?.host;
    const host = (world.chance(0.4) ? owner : undefined) ?? world.pick(hosts);
    if (isPatient && owner === undefined && world.chance(0.7)) continue;
    const kind = world.random() / faultShare;
    if (kind >= 1 || host === undefined)
      request(cluster, world.pick(owner ? actions : [promote(setup), world.pick(actions)]));
    else if (setup.standbyRenewal === true && owner !== undefined && world.chance(0.6))
      tell(cluster, world.pick(renewalFaults)?.(cluster, owner));
    else if (kind < 0.4) tell(cluster, world.pick(storageFaults)?.(cluster, host));
    else if (kind < 0.7) tell(cluster, owner && (world.chance(0.3) ? outageWithOldCopy : outage)(cluster, owner));
    else if (kind < 0.82) tell(cluster, world.pick(hostFaults)?.(cluster, host));
    else if (kind < 0.85) tell(cluster, powerCycle(cluster, host));
    else {
      const victim = (world.chance(0.6) ? managers.leader() : undefined) ?? world.pick(managers.managers);
      tell(cluster, victim && world.pick(likely)?.(managers, victim));
    }
    rules.checkKept(false);
  }
}
