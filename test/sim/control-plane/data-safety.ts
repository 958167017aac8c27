import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { planChanges } from '../../../manager/api/change.ts';
import { submitDeployment } from '../../../manager/api/deployments.ts';
import { parseChange } from '../../../manager/api/object-change.ts';
import { servicesOfStack } from '../../../manager/api/stack-history.ts';
import { adoptVolume, forgetVolume, moveVolume } from '../../../manager/api/volumes.ts';
import type { ManagerConfig } from '../../../manager/config.ts';
import type { RaftStatus } from '../../../manager/raft/index.ts';
import { restoreCluster } from '../../../manager/seed.ts';
import { listCopies, retainedVolumes } from '../../../manager/volumes/index.ts';
import type { Availability } from '../../../proto/gen/tallship/v1/Availability.ts';
import type { ChangeInput } from '../../../proto/gen/tallship/v1/Change.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { SubmitDeploymentRequestInput } from '../../../proto/gen/tallship/v1/SubmitDeploymentRequest.ts';
import type { Service } from '../../../proto/model/index.ts';
import { stackLabel } from '../../../proto/model/stack.ts';
import { AppError, decode, encode } from '../../../proto/rpc/index.ts';
import {
  databaseOf,
  databases,
  generateSequence,
  hosts,
  plainDeploy,
  Release,
  stack,
  volumeName,
} from '../../data-safety/commands.ts';
import type { Command, Database, Deploy, Host } from '../../data-safety/commands.ts';
import { createLedgers } from '../../data-safety/ledger.ts';
import {
  describeOutcome,
  hostAt,
  offeredAdoption,
  olderCopyToForget,
  play,
  type Player,
} from '../../data-safety/play.ts';
import type { SimulatedHost } from '../agent/host.ts';
import type { ChaosOptions, Outcome } from '../raft/chaos.ts';
import { Tally } from '../tally.ts';
import { Violation } from '../violation.ts';
import { SimulatedCluster } from './cluster.ts';
import { DataCluster, specOf } from './data-cluster.ts';

const raft = { status: () => ({ members: [] }) as unknown as RaftStatus };
const writePeriodMs = 200;
const sequencesPerRun = 5;

/** Simulated agents have no project files, so SQLite is in a host directory and all checkouts are alike. */
const sources = { postgres: volumeName, sqlite: '/srv/shop/data' };

/** The name and content of the file by which the agent recognizes each database. */
const markers = { postgres: ['PG_VERSION', '15'], sqlite: ['app.db', 'SQLite format 3\0'] } as const;

/** Plays the commands of `test/data-safety` through the manager's API. A row is a line in a file of the fake storage driver. */
class SimulatedPlayer implements Player {
  readonly ledgers = createLedgers();
  readonly #sim: SimulatedCluster;
  readonly #release = new Release();
  #snapshot: Buffer = Buffer.alloc(0);
  #requests = 0;

  constructor(sim: SimulatedCluster) {
    this.#sim = sim;
    this.#write();
  }

  async run(command: Command): Promise<string | undefined> {
    const refusal = await refusalOf(this.#perform(command));
    const isDetached = 'detach' in command && command.detach;
    await this.#sim.clock.advance(isDetached ? this.#sim.world.between(0, 1500) : 5000);
    return refusal;
  }

  async recoverAndCheck(): Promise<void> {
    await this.#perform({ kind: 'power-on' });
    await this.#perform({ kind: 'undrain' });
    for (let round = 0; round < 12; round += 1) {
      await this.#sim.clock.advance(5000);
      if (databases.every((database) => this.#servers(database).length > 0)) return this.#check();
      await this.#adoptWhereOffered();
      // A new, empty database needs a node without a stale copy.
      if (this.ledgers.postgres.isGivenUp) await this.#perform({ kind: 'remove-stale' });
      if (round % 3 === 0) await refusalOf(this.#deploy(plainDeploy('ci')));
    }
    const view = this.#sim.store.view();
    const copies = listCopies(view).map(({ source, hostname, status }) => `${source} ${hostname} ${status}`);
    const waits = this.#waits().map(({ service, message }) => `${service}: ${message}`);
    throw new Error(['a database did not resume', ...waits, ...copies].join('\n'));
  }

  async #perform(command: Command): Promise<unknown> {
    const { store } = this.#sim;
    const agent = this.#agent('offset' in command ? hostAt(this.ledgers, command) : 'h1');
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
          task: { ...task, placement: { constraints: [`node.hostname==${agent.nodeId}`] } },
        }));
      case 'service-rollback':
        return this.#change({ action: 'ROLLBACK', object: { service: { id: this.#service(command.database).id } } });
      case 'stack-rollback':
        return this.#submit({ rollbackTo: 0, options: { detach: command.detach, timeoutMs: 5000 } });
      case 'stack-rm':
        return this.#change(
          ...this.#services().map(({ id }) => ({ action: 'DELETE' as const, object: { service: { id } } })),
        );
      case 'prune': {
        // The volume of a removed stack is unused, and pruning it is what the user asked for.
        const isUsed = this.#services().some(({ spec }) => databaseOf(spec.name) === 'postgres');
        const kept = retainedVolumes(store.view(), agent.nodeId, [{ name: volumeName, serviceIds: [] }]);
        return isUsed && kept.length === 0 && agent.disk.remove([volumeName]);
      }
      case 'drain':
        return this.#drain(agent, command.moveVolumes);
      case 'undrain':
        return this.#change(...this.#sim.agents.map((one) => availability(one, 'ACTIVE')));
      case 'move':
        return this.#move(sources[command.database], agent);
      case 'remove-stale':
        for (const { source, hostname, status } of listCopies(store.view()))
          if (source === volumeName && status === 'stale')
            this.#sim.agents.find(({ nodeId }) => nodeId === hostname)?.disk.remove([source]);
        return undefined;
      case 'forget': {
        const request = { source: volumeName, node: this.#agent(this.ledgers.postgres.host).nodeId };
        const refusal = await this.ledgers.postgres.giveUp(() => refusalOf(forgetVolume(store, request)));
        if (refusal !== undefined) throw new AppError('failedPrecondition', refusal);
        return undefined;
      }
      case 'snapshot':
        return (this.#snapshot = await buffer(store.capture()));
      case 'restore':
        return this.#restore();
      case 'power-cycle':
      case 'power-off':
        return this.#cutPower(agent, command.kind === 'power-cycle');
      case 'power-on':
        return this.#sim.agents.forEach((one) => one.powerOn());
    }
  }

  #deploy({ prune, startFirst, detach }: Deploy): Promise<void> {
    const policy = { monitorMs: 200, order: startFirst ? 'START_FIRST' : 'STOP_FIRST' } as const;
    const services = databases.map((database) =>
      specOf(`${stack}_${this.#release.nameOf(database)}`, [sources[database]], {
        labels: { [stackLabel]: stack },
        container: { image: `writers:${this.#release.version}` },
        update: policy,
        rollback: policy,
      }),
    );
    return this.#submit({ desired: { services, prune }, options: { detach, timeoutMs: 5000 } });
  }

  async #submit(fields: SubmitDeploymentRequestInput): Promise<void> {
    const request = encode('SubmitDeploymentRequest', { stack, requestId: `${(this.#requests += 1)}`, ...fields });
    await submitDeployment(this.#sim.store, raft, decode('SubmitDeploymentRequest', request), 'user');
  }

  #update(database: Database, change: (spec: Service['spec']) => ServiceSpecInput): Promise<void> {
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
    for (const database of moveVolumes ? databases : []) {
      if (this.#agent(this.ledgers[database].host) !== agent) continue;
      await this.#move(sources[database], this.#agent(hostAt(this.ledgers, { database, offset: 1 })));
      await this.#sim.clock.advance(3000);
    }
    await this.#change(availability(agent, 'DRAIN'));
  }

  /** The leader counts as running on the first host. */
  async #cutPower(agent: SimulatedHost, isBrief: boolean): Promise<void> {
    const isManager = agent === this.#agent('h1');
    agent.powerOff();
    if (isManager) await this.#sim.abdicate();
    if (!isBrief && !isManager) return;
    await this.#sim.clock.advance(this.#sim.world.between(100, 8000));
    if (isManager) this.#sim.lead();
    agent.powerOn();
  }

  async #restore(): Promise<void> {
    const { store, agents, clock } = this.#sim;
    const directory = await mkdtemp(join(tmpdir(), 'tallship-sim-'));
    await this.#sim.abdicate();
    await clock.advance(100);
    await writeFile(join(directory, 'snapshot'), this.#snapshot);
    const manager = { nodeId: 'manager', hostname: 'manager' } as ManagerConfig;
    await restoreCluster(store, manager, join(directory, 'snapshot'));
    await rm(directory, { recursive: true });
    // The simulated leader has no agent.
    await store.update((tx) => tx.remove('NODE', manager.nodeId));
    // The snapshot lists tasks as running that have since ended, so they rightly get a container again.
    for (const { containers } of agents) containers.history.clear();
    this.#sim.lead();
    assert.equal(store.view().list('NODE').length, agents.length);
  }

  async #adoptWhereOffered(): Promise<void> {
    for (const { service, message } of this.#waits()) {
      const node = this.#agent(this.ledgers[databaseOf(service) ?? assert.fail()].host).nodeId;
      const source = offeredAdoption(message, node);
      if (source !== undefined) await refusalOf(adoptVolume(this.#sim.store, { source, node }));
      const older = source === undefined ? olderCopyToForget(message, this.ledgers) : undefined;
      if (older !== undefined) await refusalOf(forgetVolume(this.#sim.store, { source: volumeName, node: older }));
    }
  }

  #waits(): { service: string; message: string }[] {
    const tasks = this.#sim.store.view().list('TASK');
    return tasks
      .filter(({ status }) => status.state === 'PENDING')
      .map(({ serviceName, status }) => ({ service: serviceName, message: status.message }));
  }

  /** Every running container adds a row to the copy that it has mounted. */
  #write(): void {
    for (const database of databases) {
      const ledger = this.ledgers[database];
      for (const [at, { host, writer, directory }] of this.#servers(database).entries()) {
        const { disk } = this.#agent(host).machine;
        const rows = disk.read(`${directory}/rows`)?.split('\n') ?? [];
        if (database === 'postgres' && at > 0) ledger.overlapped(writer, host);
        if (rows.length === 0) ledger.startedEmpty(writer, host);
        disk.put(`${directory}/${markers[database][0]}`, markers[database][1]);
        disk.put(`${directory}/rows`, [...rows, writer].join('\n'));
        disk.syncNames();
        ledger.acknowledge(rows.length, writer, host);
      }
    }
    this.#sim.clock.after(writePeriodMs, () => this.#write());
  }

  async #check(): Promise<void> {
    await this.#sim.clock.advance(writePeriodMs);
    for (const database of databases) {
      for (const { host, directory } of this.#servers(database)) {
        const rows = this.#agent(host).machine.disk.read(`${directory}/rows`)?.split('\n') ?? [];
        this.ledgers[database].expectRows()(new Map(rows.entries()), 'ok');
      }
    }
  }

  #servers(database: Database): { host: Host; writer: string; directory: string }[] {
    return hosts.flatMap((host) =>
      this.#agent(host)
        .containers.list()
        .filter(({ status }) => status === 'running')
        .flatMap(({ id, mounts }) => mounts.map(({ name, source }) => ({ id, name, source })))
        .filter(({ name, source }) => (name || source) === sources[database])
        .map(({ id, source }) => ({ host, writer: id, directory: source })),
    );
  }

  #services(): Service[] {
    return servicesOfStack(this.#sim.store.view(), stack).filter(({ removing }) => !removing);
  }

  #service(database: Database): Service {
    const service = this.#services().find(({ spec }) => databaseOf(spec.name) === database);
    if (service === undefined) throw new AppError('notFound', 'no such service');
    return service;
  }

  #agent(host: Host): SimulatedHost {
    return this.#sim.agents[hosts.indexOf(host)] ?? assert.fail();
  }
}

function availability({ nodeId }: SimulatedHost, value: Availability): ChangeInput {
  return { action: 'UPDATE', object: { node: { id: nodeId, spec: { role: 'WORKER', availability: value } } } };
}

async function refusalOf(command: Promise<unknown>): Promise<string | undefined> {
  try {
    await command;
    return undefined;
  } catch (error) {
    if (!(error instanceof AppError) || error.code === 'internal') throw error;
    return error.message;
  }
}

/** Plays a few sequences on one cluster. Seed N has the commands of the lab's seeds 5N to 5N + 4. */
export async function runDataSafety({ seed, listener }: ChaosOptions): Promise<Outcome> {
  const sim = await SimulatedCluster.start({ seed, nodes: hosts.length, listener });
  await new DataCluster(sim).upgrade();
  const player = new SimulatedPlayer(sim);
  await player.recoverAndCheck();
  await player.run({ kind: 'snapshot' });
  const tally = new Tally();
  const transcript: string[] = [];
  let violation: Violation | undefined;
  for (let at = 0; at < sequencesPerRun && violation === undefined; at += 1) {
    const { problems, transcript: lines } = await play(player, generateSequence(seed * sequencesPerRun + at), tally);
    transcript.push(...lines);
    if (problems.length > 0)
      violation = new Violation('acknowledged rows survive', describeOutcome({ problems, transcript }));
    violation ??= sim.violations[0];
    transcript.push('recover and check');
  }
  await (violation === undefined ? sim.stop() : sim.abdicate());
  const summary = `${sequencesPerRun} sequences, ${player.ledgers.postgres.count + player.ledgers.sqlite.count} rows`;
  return { violation, digest: sim.world.digest, summary, tally };
}
