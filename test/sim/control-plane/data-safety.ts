import assert from 'node:assert/strict';
import { departureOf } from '../../../manager/api/cluster/departure.ts';
import { planChanges } from '../../../manager/api/objects/change.ts';
import { deploymentsOf, submitDeployment } from '../../../manager/api/stacks/deployments.ts';
import { parseChange } from '../../../manager/api/objects/object-change.ts';
import { historyOf, servicesOfStack } from '../../../manager/api/stacks/stack-history.ts';
import { forgetVolume, moveVolume, updateVolume } from '../../../manager/api/data/volumes.ts';
import { isRestoring } from '../../../manager/backups/restore/index.ts';
import { listCopies } from '../../../manager/volumes/index.ts';
import type { Availability } from '../../../proto/gen/tallship/v1/Availability.ts';
import type { ChangeInput } from '../../../proto/gen/tallship/v1/Change.ts';
import type { DesiredStackInput } from '../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { MountInput } from '../../../proto/gen/tallship/v1/Mount.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { SubmitDeploymentRequestInput } from '../../../proto/gen/tallship/v1/SubmitDeploymentRequest.ts';
import type { Service } from '../../../proto/model/index.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { AppError, decode, encode } from '../../../proto/rpc/index.ts';
import {
  databaseOf,
  databases,
  generateSequence,
  hosts,
  labelChangesOf,
  labelsOf,
  named,
  plainDeploy,
  Release,
  served,
  stack,
  volumeNames,
} from '../../data-safety/commands.ts';
import type { Command, Deploy, Host, Served } from '../../data-safety/commands.ts';
import { giveUpVolumes, rowCountOf, type Ledgers } from '../../data-safety/ledger.ts';
import { describeOutcome, hostAt, play, type Player } from '../../data-safety/play.ts';
import {
  mountsCopy,
  plainTarget,
  Releases,
  type ReleaseOptions,
  type ReleasePorts,
} from '../../data-safety/releases.ts';
import { hostOf } from '../../data-safety/reports.ts';
import type { SimulatedHost } from '../agent/host.ts';
import { checkInference } from '../kept/inference.ts';
import type { ChaosOptions, Outcome } from '../raft/chaos.ts';
import { Tally } from '../tally.ts';
import { Violation } from '../violation.ts';
import { SimulatedCluster } from './cluster.ts';
import { raft } from './data-backups.ts';
import { DataCluster, specOf } from './data-cluster.ts';
import { hostnameOf, SimulatedHosts } from './data-hosts.ts';
import { refusalOf, SimulatedRecovery } from './data-recovery.ts';
import { SimulatedWriters, sources, targetOf, writePeriodMs } from './data-writers.ts';

const sequencesPerRun = 5;
/** With these labels, any other image counts as another major version. `SimulatedBackups` stands in for the commands. */
const dumpLabels = { 'tallship.backup.dump': 'dump', 'tallship.backup.restore': 'load' };

/** Plays the commands of `test/data-safety` through the manager's API. */
class SimulatedPlayer implements Player {
  readonly ledgers: Ledgers;
  readonly hosts: SimulatedHosts;
  readonly #sim: SimulatedCluster;
  readonly #writers: SimulatedWriters;
  readonly #recovery: SimulatedRecovery;
  readonly #release = new Release();
  readonly #releases: Releases;
  readonly #tally: Tally;
  #requests = 0;

  constructor(sim: SimulatedCluster, tally: Tally) {
    this.#tally = tally;
    this.#sim = sim;
    this.hosts = new SimulatedHosts(sim);
    this.#writers = new SimulatedWriters(sim);
    this.#recovery = new SimulatedRecovery(sim, this.hosts, this.#writers);
    this.ledgers = this.#writers.ledgers;
    const ports: ReleasePorts = {
      history: async () => historyOf(sim.store.view(), stack).revisions,
      specsOf: async (database) => [this.#service(database).spec],
      deploy: (options) => this.#follow({ desired: this.#desired(plainDeploy('ci'), options) }, options),
      rollBackWithData: (rollbackTo, options) => this.#follow({ rollbackTo, withData: true }, options),
      settle: () => this.hosts.powerOn().then(() => sim.clock.advance(5000)),
    };
    this.#releases = new Releases(ports, this.#release, this.ledgers, this.#writers.rollbacks);
  }

  async run(command: Command): Promise<string | undefined> {
    const refusal = await refusalOf(this.#perform(command));
    const isDetached = 'detach' in command && command.detach;
    await this.#sim.clock.advance(isDetached ? this.#sim.world.between(0, 1500) : 5000);
    this.#writers.judge();
    checkInference(this.#sim.store.view(), [stack], this.#tally);
    return refusal;
  }

  async recoverAndCheck(): Promise<void> {
    await this.#perform({ kind: 'power-on' });
    await this.hosts.setManagers(hosts.length);
    await this.#perform({ kind: 'undrain' });
    await this.#removeServices(
      this.#sim.store
        .view()
        .list('SERVICE')
        .filter(({ spec }) => spec.labels[stackLabel] !== stack),
    );
    let refusal: string | undefined;
    for (let round = 0; round < 12; round += 1) {
      await this.#sim.clock.advance(5000);
      this.#writers.judge();
      if (isRestoring(this.#sim.store.view())) continue;
      if (databases.every((database) => this.#writers.servers(database).length > 0)) {
        await this.#sim.clock.advance(writePeriodMs);
        return this.#writers.check();
      }
      await this.#recovery.followOffers();
      // A new, empty database needs a node without a stale copy.
      for (const database of named)
        if (this.ledgers[database].isGivenUp) await this.#perform({ kind: 'remove-stale', database });
      if (round % 3 === 0) refusal = await refusalOf(this.#deploy(plainDeploy('ci')));
    }
    const view = this.#sim.store.view();
    const copies = listCopies(view).map(({ source, hostname, status }) => `${source} ${hostname} ${status}`);
    const waits = this.#recovery.waits().map(({ service, message }) => `${service}: ${message}`);
    throw new Error(
      ['a database did not resume', `the last deploy: ${refusal ?? 'done'}`, ...waits, ...copies].join('\n'),
    );
  }

  async #perform(command: Command): Promise<unknown> {
    const { store } = this.#sim;
    const host = 'offset' in command ? hostAt(this.ledgers, command) : 'h1';
    const agent = this.#agent(host);
    switch (command.kind) {
      case 'deploy':
        this.#release.edit(command);
        return this.#deploy(command);
      case 'scale':
        return this.#update(command.database, (spec) => ({ ...spec, replicas: command.replicas }));
      case 'update':
        return this.#update(command.database, ({ task, update, ...spec }) => ({
          ...spec,
          task: { ...task, forceUpdate: task.forceUpdate + 1 },
          update: { ...update, order: command.startFirst ? 'START_FIRST' : 'STOP_FIRST' },
        }));
      case 'constrain':
        return this.#update(command.database, ({ task, ...spec }) => ({
          ...spec,
          task: { ...task, placement: { constraints: [`node.hostname==${hostnameOf(host)}`] } },
        }));
      case 'service-rollback':
        if (mountsCopy(this.#service(command.database).previousSpec))
          throw new AppError('cancelled', 'the user does not return to a copy');
        return this.#change({ action: 'ROLLBACK', object: { service: { id: this.#service(command.database).id } } });
      case 'stack-rollback':
        return this.#submit({
          rollbackTo: plainTarget(historyOf(store.view(), stack).revisions),
          options: { detach: command.detach, timeoutMs: 5000 },
        });
      case 'new-image':
      case 'rollback-with-data':
      case 'undo-rollback':
      case 'copy-data':
      case 'upgrade-data': {
        const refusal = await this.#releases.run(command);
        if (refusal === undefined) return undefined;
        throw new AppError('failedPrecondition', refusal);
      }
      case 'stack-rm':
        return this.#removeServices(this.#services());
      case 'prune':
        return this.hosts.prune(host);
      case 'drain':
        return this.#drain(agent, command.moveVolumes);
      case 'undrain':
        return this.#change(...this.#sim.agents.map((one) => this.#availability(one, 'ACTIVE')));
      case 'move':
        return this.#move(sources[command.database], agent);
      case 'remove-stale':
        for (const { source, nodeId, hostname, status } of listCopies(store.view())) {
          const holder = this.#sim.agents.find((one) => one.nodeId === nodeId && one.isOn);
          if (source !== sources[command.database] || status !== 'stale' || holder === undefined) continue;
          holder.disk.remove([source]);
          this.ledgers[command.database].staleRemoved(hostOf(hostname));
        }
        return undefined;
      case 'forget':
        return this.#recovery.forget(command.database, this.#agent(this.ledgers[command.database].host).nodeId);
      case 'snapshot':
        return this.hosts.snapshot();
      case 'restore':
        return this.hosts.restore();
      case 'reboot':
        return this.hosts.reboot(host);
      case 'power-cycle':
      case 'power-off':
        return this.hosts.cutPower(host, command.kind === 'power-cycle');
      case 'power-on':
        return this.hosts.powerOn();
      case 'protect':
        if (command.via === 'volume-update')
          return updateVolume(store, { name: sources[command.database], ...labelChangesOf(command) });
        this.#release.volumeLabels[command.database] = labelsOf(command);
        return this.#deploy(plainDeploy('ci'));
      case 'managers':
        return this.hosts.setManagers(command.count);
      case 'promote':
        await this.#recovery.promote(command.database, command.offset === 0 ? '' : agent.nodeId);
        return (
          command.detach ||
          this.#recovery.until(
            () => store.view().get('REPLICATION', sources[command.database])?.promotion?.error !== '',
          )
        );
      case 'destroy':
        this.hosts.destroy(host);
        return databases.forEach((database) => this.ledgers[database].hostDestroyed(host));
      case 'replace-host':
        return this.#replace(host);
      case 'stop-agent':
        return this.hosts.stopAgent(host, command);
      case 'remove-leftovers':
        return this.#recovery.removeLeftovers();
      case 'backup':
      case 'backup-stack':
        // As the leader does.
        await this.#recovery.until(() => !isRestoring(store.view()));
        return this.hosts.backups.backUp(command.kind === 'backup' ? undefined : stack);
      case 'backup-restore':
        return this.#recovery.restoreBackup(command);
      case 'undo':
        return this.#recovery.restore({ undo: [...this.#writers.restores.keys()].at(-1 - command.back) ?? 'none' });
      case 'stack-rm-volumes':
        return this.#removeWithVolumes();
      case 'wait':
        return undefined;
      case 'await-failover':
        if (await this.#recovery.until(() => this.#writers.servers(command.database).length > 0)) return undefined;
        throw new AppError(
          'timeout',
          store.view().get('REPLICATION', sources[command.database])?.failoverError ?? 'no copies',
        );
    }
  }

  #deploy(deploy: Deploy): Promise<void> {
    return this.#submit({ desired: this.#desired(deploy), options: { detach: deploy.detach, timeoutMs: 5000 } });
  }

  /** A deployment that replaces data cannot be detached, so `detach` stands for a user who interrupts the command. */
  async #follow(fields: SubmitDeploymentRequestInput, options: ReleaseOptions): Promise<string | undefined> {
    const { store, clock } = this.#sim;
    const { detach = false, message = '', cut } = options;
    const refusal = await refusalOf(this.#submit({ ...fields, options: { message, timeoutMs: 20_000 } }));
    if (refusal !== undefined || detach) return refusal;
    if (cut !== undefined) await clock.advance(cut.afterMs).then(() => this.hosts.cutPower(cut.host, true));
    const status = () => deploymentsOf(store.view(), stack).at(-1)?.status;
    if (!(await this.#recovery.until(() => status()?.state !== 'DEPLOYMENT_RUNNING'))) return 'it has not ended';
    return (status()?.error ?? status()?.rollback?.error)?.message;
  }

  #desired({ prune, startFirst }: Deploy, { copiesData = false, upgraded }: ReleaseOptions = {}): DesiredStackInput {
    const mountOf = (database: Served): MountInput => {
      const copy = database === 'sqlite' ? undefined : this.#release.copies.get(database);
      if (copy !== undefined) return { source: `${stack}_${copy}` };
      return {
        source: sources[database],
        volumeLabels: database === 'sqlite' ? {} : this.#release.volumeLabels[database],
      };
    };
    const policy = { monitorMs: 200, order: startFirst ? 'START_FIRST' : 'STOP_FIRST' } as const;
    const services = served.map((database) =>
      specOf(
        `${stack}_${this.#release.nameOf(database)}`,
        [
          { ...mountOf(database), target: targetOf(database) },
          ...(database === 'postgres' ? [{ source: '', target: targetOf('queue') }] : []),
        ],
        {
          replicas: this.#release.replicas[database],
          labels: { [stackLabel]: stack, 'tallship.behavior': 'compose', ...(database === upgraded && dumpLabels) },
          container: { labels: { [stackLabel]: stack }, image: `writers:${this.#release.version}` },
          update: policy,
          rollback: policy,
        },
      ),
    );
    return {
      services,
      prune,
      ...(copiesData && { copiesData }),
      ...(upgraded && { upgradedServices: [`${stack}_${this.#release.nameOf(upgraded)}`] }),
    };
  }

  async #submit(fields: SubmitDeploymentRequestInput): Promise<void> {
    const request = encode('SubmitDeploymentRequest', { stack, requestId: `${(this.#requests += 1)}`, ...fields });
    await submitDeployment(this.#sim.store, raft, decode('SubmitDeploymentRequest', request), 'user');
  }

  #update(database: Served, change: (spec: Service['spec']) => ServiceSpecInput): Promise<void> {
    const { id, spec } = this.#service(database);
    return this.#change({ action: 'UPDATE', object: { service: { id, spec: change(spec) } } });
  }

  async #change(...changes: ChangeInput[]): Promise<void> {
    const parsed = changes.map((change) => parseChange(decode('Change', encode('Change', change))));
    await this.#sim.store.update((tx) => void planChanges(tx, parsed, raft.status()));
  }

  async #move(source: string, { nodeId }: SimulatedHost): Promise<void> {
    const id = `m${(this.#requests += 1)}`;
    await moveVolume(this.#sim.store, { id, source, node: nodeId, from: '', force: false, cancel: false });
  }

  async #drain(agent: SimulatedHost, moveVolumes: boolean): Promise<void> {
    for (const database of moveVolumes ? served : []) {
      if (this.#agent(this.ledgers[database].host) !== agent) continue;
      await this.#move(sources[database], this.#agent(hostAt(this.ledgers, { database, offset: 1 })));
      await this.#sim.clock.advance(3000);
    }
    await this.#change(this.#availability(agent, 'DRAIN'));
  }

  /** The ledgers excuse only the copies that were set aside, so a wrong answer of the leader shows as lost rows. */
  async #replace(host: Host): Promise<void> {
    const { store, clock } = this.#sim;
    const agent = this.#agent(host);
    if (host === 'h1' || !agent.hasAgent)
      throw new AppError('failedPrecondition', 'the host is off, or the user works on it');
    await this.#drain(agent, true);
    await clock.advance(10_000);
    const { onlyCopies, lastSpares } = departureOf(
      store.view(),
      store.view().get('NODE', agent.nodeId) ?? assert.fail(),
    );
    const needed = [
      ...onlyCopies.flatMap(({ source, leftover }) => (leftover?.kind === 'set-aside' ? [] : source)),
      ...lastSpares,
    ];
    if (needed.length > 0) throw new AppError('failedPrecondition', `it has ${needed.join(', ')}`);
    this.hosts.destroy(host);
    for (const database of databases) this.ledgers[database].keptDeleted(host);
    await this.hosts.powerOn([agent]);
  }

  #removeServices(services: readonly Service[]): Promise<void> {
    const present = services.filter(({ removing }) => !removing);
    return this.#change(...present.map(({ id }) => ({ action: 'DELETE' as const, object: { service: { id } } })));
  }

  /** The command also deletes what was set aside from the stack's volumes, and names each. */
  async #removeWithVolumes(): Promise<undefined> {
    const { store } = this.#sim;
    const given = giveUpVolumes(this.ledgers);
    await this.#removeServices(this.#services());
    await this.#recovery.until(() =>
      store
        .view()
        .list('SERVICE')
        .every(({ spec }) => spec.labels[stackLabel] !== stack),
    );
    for (const host of hosts.filter((one) => this.#agent(one).isOn)) {
      const own = listCopies(store.view()).filter(
        ({ source, nodeId }) =>
          named.some((one) => source.startsWith(volumeNames[one])) && nodeId === this.#agent(host).nodeId,
      );
      this.#agent(host).disk.remove(own.map(({ source }) => source));
      for (const ledger of given) ledger.keptDeleted(host);
      for (const { source, nodeId, status } of own)
        if (status === 'missing' || status === 'reserved')
          await refusalOf(forgetVolume(store, { source, node: nodeId }));
    }
  }

  #availability({ nodeId: id }: SimulatedHost, availability: Availability): ChangeInput {
    const spec = { ...this.#sim.store.view().get('NODE', id)?.spec, availability };
    return { action: 'UPDATE', object: { node: { id, spec } } };
  }

  #services(): Service[] {
    return servicesOfStack(this.#sim.store.view(), stack).filter(({ removing }) => !removing);
  }

  #service(database: Served): Service {
    const service = this.#services().find(({ spec }) => databaseOf(spec.name) === database);
    if (service === undefined) throw new AppError('notFound', 'no such service');
    return service;
  }

  #agent(host: Host): SimulatedHost {
    return this.hosts.agent(host);
  }
}

/**
 * Plays a few sequences on one cluster. Seed N has the commands of the lab's seeds 5N to 5N + 4. Of every four seeds,
 * one has only the basic commands, and one has the release commands too.
 */
export async function runDataSafety({ seed, listener }: ChaosOptions, sequences = sequencesPerRun): Promise<Outcome> {
  const sim = await SimulatedCluster.start({ seed, nodes: hosts.length, listener });
  await new DataCluster(sim).upgrade();
  const tally = new Tally();
  const player = new SimulatedPlayer(sim, tally);
  await player.recoverAndCheck();
  await player.run({ kind: 'snapshot' });
  const transcript: string[] = [];
  let violation: Violation | undefined;
  for (let at = 0; at < sequences && violation === undefined; at += 1) {
    const { problems, transcript: lines } = await play(
      player,
      generateSequence(seed * sequencesPerRun + at, seed % 4 === 1 ? 'basic' : 'all'),
      tally,
    );
    transcript.push(...lines);
    if (problems.length > 0)
      violation = new Violation('acknowledged rows survive', describeOutcome({ problems, transcript }));
    violation ??= sim.violations[0];
    transcript.push('recover and check');
  }
  await player.hosts.backups.abdicate();
  await (violation === undefined ? sim.stop() : sim.abdicate());
  const summary = `${sequencesPerRun} sequences, ${rowCountOf(player.ledgers)} rows`;
  return { violation, digest: sim.world.digest, summary, tally };
}
