import assert from 'node:assert/strict';
import { submitDeployment } from '../../../manager/api/stacks/deployments.ts';
import { stackWriter } from '../../../manager/api/index.ts';
import { planData } from '../../../manager/backups/plan.ts';
import { RestoreRequests, startRestorer } from '../../../manager/backups/restore/index.ts';
import { replacementsOf } from '../../../manager/deployments/index.ts';
import type { RaftStatus } from '../../../manager/raft/index.ts';
import { createLog, sleep, untilAborted, type Running } from '../../../proto/base/index.ts';
import { backupConfigId, backupItem, type BackupItem } from '../../../proto/model/backups/backups.ts';
import { fieldOfStoredKind, isBindSource, type StoredKind } from '../../../proto/model/index.ts';
import { keptLabel } from '../../../proto/model/data/replication-steps.ts';
import { loaderPrefix } from '../../../proto/model/backups/restore.ts';
import type { CommandAction, ItemReference, RestoreReply, RestoreStep } from '../../../proto/model/backups/restore.ts';
import { AppError, encode } from '../../../proto/rpc/index.ts';
import { directoryMark } from '../agent/driver.ts';
import type { RunningAgent, SimulatedHost } from '../agent/host.ts';
import type { SimulatedCluster } from './cluster.ts';
import { stateDirectory } from './disk.ts';

export const raft = { status: () => ({ members: [] }) as unknown as RaftStatus };
const repository = { target: { directory: { path: '/backups', nodeId: '' } }, recoveryKey: 'key' };

type Files = readonly (readonly [name: string, content: string])[];

export function rootOf(source: string): string {
  return isBindSource(source) ? source : `${stateDirectory}/volumes/${source}`;
}

export function dataOf(source: string): string {
  return isBindSource(source) ? source : `${rootOf(source)}/_data`;
}

/**
 * Backups by the leader's plan, and the real restorer. Its steps exchange whole directories on the simulated disks as the agent's do,
 * so that replication, moves and prunes meet what a restore keeps.
 */
export class SimulatedBackups {
  readonly requests: RestoreRequests;
  /** When each backup ended, oldest first. */
  readonly times: number[] = [];
  readonly #sim: SimulatedCluster;
  readonly #options: Parameters<typeof startRestorer>[0];
  readonly #files = new Map<string, Files>();
  readonly #states = new Map<string, string>();
  #restorer: Running | undefined;

  constructor(sim: SimulatedCluster) {
    const { store, clock } = sim;
    const run = (call: { nodeId: string; step: RestoreStep }, signal: AbortSignal): Promise<RestoreReply> =>
      this.#run(call.nodeId, call.step, signal);
    this.#sim = sim;
    this.#options = {
      store,
      clock,
      log: createLog({ component: 'restores', level: process.env['SIM_LOG'] ?? 'fatal' }),
      steps: { run, pair: async (call, _server, signal) => [await run(call, signal), {}] },
      writer: stackWriter(raft),
      replacements: replacementsOf(stackWriter(raft)),
      deploy: (request) => submitDeployment(store, raft, request, 'user'),
    };
    this.requests = new RestoreRequests(this.#options);
  }

  lead(): void {
    this.#restorer = startRestorer(this.#options);
  }

  async abdicate(): Promise<void> {
    await this.#restorer?.stop();
  }

  async backUp(stack?: string): Promise<void> {
    const { store, clock, agents } = this.#sim;
    await store.update((tx) => tx.put('BACKUP_CONFIG', { id: backupConfigId, ...repository }));
    const view = store.view();
    const [id, capturedAtMs] = [`b${this.times.length}x`, Math.floor(clock.now())];
    const items = planData(view, stack).map(({ item }): BackupItem => {
      const host = agents.find(({ nodeId, isOn }) => nodeId === item.nodeId && isOn);
      const directory = dataOf(item.sources[0]?.source ?? '');
      if (item.skipped !== '' || item.error !== '') return item;
      if (host?.disk.driver.exists(directory) !== true) return { ...item, error: 'the data cannot be read' };
      const { disk } = host.machine;
      const snapshotId = `${id}/${item.name}`;
      const files = disk.list(directory).map((name) => [name, disk.read(`${directory}/${name}`) ?? ''] as const);
      this.#files.set(snapshotId, files);
      return { ...item, snapshotId, capturedAtMs };
    });
    const objects = Object.entries(fieldOfStoredKind).flatMap(([kind, field]) =>
      view.list(kind as StoredKind).map((object) => ({ [field]: object })),
    );
    this.#states.set(id, encode('SnapshotRecord', { objects }).toString('base64'));
    items.push(backupItem({ kind: 'BACKUP_STATE', name: 'cluster state', snapshotId: id, capturedAtMs }));
    const state = items.some(({ error }) => error !== '') ? 'BACKUP_PARTIAL' : 'BACKUP_COMPLETE';
    const run = { id, items, state, clusterId: 'c', startedAtMs: capturedAtMs, manifestId: id } as const;
    await store.update((tx) => void tx.create('BACKUP_RUN', { ...run, ...(stack !== undefined && { stack }) }));
    this.times.push(capturedAtMs);
  }

  /** A power failure may lose the request or the reply. A client's call does not advance the clock, so those steps take no time. */
  async #run(nodeId: string, step: RestoreStep, signal: AbortSignal): Promise<RestoreReply> {
    const { agents, clock, world } = this.#sim;
    if (step.type === 'state') return { state: this.#states.get(step.snapshotId) ?? '' };
    if (!('item' in step) && step.type !== 'pipe') return {};
    const travel = async (): Promise<SimulatedHost> => {
      await sleep(clock, world.between(20, 500), signal);
      const host = agents.find((one) => one.nodeId === nodeId && one.hasAgent);
      if (host === undefined) throw new AppError('unavailable', `the connection to ${nodeId} was lost`);
      return host;
    };
    const host = await travel();
    const done = new Promise<RestoreReply>((resolve) =>
      host.inAgent((agent) => resolve(step.type === 'pipe' ? this.#pipe(host, step) : this.#step(host, agent, step))),
    );
    const lost = Promise.withResolvers<never>();
    const cancel = clock.after(5000, () => lost.reject(new AppError('unavailable', `${nodeId} does not answer`)));
    const reply = await untilAborted(Promise.race([done, lost.promise]), signal).finally(cancel);
    await travel();
    return reply;
  }

  /** A dump and its load copy the files from the staging directory of one temporary task to that of the other. */
  async #pipe(host: SimulatedHost, { dump, taskId }: CommandAction & { type: 'pipe' }): Promise<RestoreReply> {
    const directoryOf = (id: string): string => {
      const device = host.running().find((task) => task.id === id)?.spec.container.mounts[0]?.volumeOptions['device'];
      if (device === undefined) throw new AppError('failedPrecondition', `task ${id} is not running`);
      return device;
    };
    const { disk } = host.machine;
    const [from, to] = [directoryOf(dump.taskId), directoryOf(taskId)];
    for (const [name, content] of disk.readTree(from)) disk.put(`${to}/${name}`, content);
    return {};
  }

  async #step(host: SimulatedHost, agent: RunningAgent, step: RestoreStep & ItemReference): Promise<RestoreReply> {
    const { disk } = host.machine;
    const { id, suffix, item } = step;
    const { source } = item.data;
    const isUndo = item.origin === 'ORIGIN_KEPT';
    const kept = `${source}${isBindSource(source) ? '.' : '-'}${suffix}`;
    const staging = `${stateDirectory}/restores/${id}-${source.replaceAll('/', '_')}`;
    const [journal, incoming] = [`${staging}/journal`, isUndo ? rootOf(item.from) : `${staging}/incoming`];
    const exists = (path: string): boolean => host.disk.driver.exists(path);
    const refusal = (reason: string): AppError => new AppError('failedPrecondition', `${source} ${reason}`);
    const shift = (from: string, to: string, state: string): void => {
      const running = host.containers.list().filter(({ status }) => status === 'running');
      if (running.some(({ mounts }) => mounts.some((mount) => (mount.name || mount.source) === source)))
        throw refusal('is in use');
      disk.moveTree(rootOf(source), to);
      disk.moveTree(from, rootOf(source));
      disk.put(journal, state);
    };
    const readOrigin = (): Files => {
      const isCopy = item.origin !== 'ORIGIN_CHECKPOINT';
      const origin = isCopy ? dataOf(item.from) : `${agent.volumes.checkpoints.pathOf(item.from)}/_data`;
      if (!exists(origin)) throw refusal(`cannot be restored, because ${origin} is gone`);
      return disk.readTree(origin);
    };
    const directory = isBindSource(source) ? incoming : `${incoming}/_data`;
    const fill = (path: string, files: Files): RestoreReply => {
      for (const [name, content] of [[directoryMark, ''] as const, ...files]) disk.put(`${path}/${name}`, content);
      disk.syncNames();
      return { path };
    };
    if (step.type === 'clear') {
      disk.moveTree(staging);
      return fill(directory, []);
    }
    if (step.type === 'clone' && item.origin === 'ORIGIN_UPGRADE') return fill(`${staging}/old`, readOrigin());
    const stages = step.type === 'download' || step.type === 'clone';
    if (stages && !exists(journal))
      fill(directory, step.type === 'clone' ? readOrigin() : (this.#files.get(item.from) ?? assert.fail()));
    if ((stages || step.type === 'seal') && !exists(journal)) {
      if (!exists(incoming)) throw refusal(`cannot be restored, because ${incoming} is gone`);
      disk.put(journal, 'sealed');
    }
    if (step.type === 'swap' && disk.read(journal) !== 'swapped') {
      if (!exists(journal) || !exists(incoming)) throw refusal('has no complete download to restore from');
      shift(incoming, rootOf(kept), 'swapped');
    }
    if (step.type === 'revert' && disk.read(journal) === 'swapped') shift(rootOf(kept), incoming, 'sealed');
    if (step.type === 'revert' || step.type === 'finish') {
      disk.moveTree(staging);
      for (const { name } of agent.volumes.list())
        if (name.startsWith(loaderPrefix(id))) await agent.volumes.remove(name);
    }
    const hasMoved = step.type === 'swap' || step.type === 'revert';
    const names = isBindSource(source) || !hasMoved ? [] : [source, kept, ...(isUndo ? [item.from] : [])];
    const { present = [], absent = [] } = Object.groupBy(names, (name) =>
      exists(rootOf(name)) ? 'present' : 'absent',
    );
    for (const name of present) {
      const labels = name === source ? (agent.volumes.find(name)?.labels ?? {}) : { [keptLabel]: source };
      disk.put(
        `${rootOf(name)}/volume.json`,
        JSON.stringify({ name, labels, options: {}, createdAt: '', usedByTask: true }),
      );
      agent.volumes.load(name);
    }
    disk.syncNames();
    for (const name of absent) if (agent.volumes.find(name) !== undefined) await agent.volumes.remove(name);
    if (step.type !== 'swap') return {};
    await agent.node.storage.receive({ id: '', sources: [source], anonymous: {}, replaceable: [] });
    return { kept: exists(rootOf(kept)) ? kept : '' };
  }
}
