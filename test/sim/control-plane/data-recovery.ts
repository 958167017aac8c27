import { listVolumeCopies } from '../../../manager/api/data/leftovers.ts';
import { promoteVolume } from '../../../manager/api/data/volume-replication.ts';
import { adoptVolume, forgetVolume } from '../../../manager/api/data/volumes.ts';
import { isRestoring } from '../../../manager/backups/restore/index.ts';
import { listCopies } from '../../../manager/volumes/index.ts';
import type { StartRestoreRequestInput } from '../../../proto/gen/tallship/v1/StartRestoreRequest.ts';
import { AppError, decode, encode } from '../../../proto/rpc/index.ts';
import { databaseOf, stack, volumeNames } from '../../data-safety/commands.ts';
import type { Named, RestoreBackup, Served } from '../../data-safety/commands.ts';
import { giveUp } from '../../data-safety/ledger.ts';
import {
  hostAt,
  isExpendable,
  isGone,
  offeredAdoption,
  offeredRecovery,
  olderCopyToForget,
} from '../../data-safety/play.ts';
import { hostOf } from '../../data-safety/reports.ts';
import type { SimulatedCluster } from './cluster.ts';
import { hostnameOf, type SimulatedHosts } from './data-hosts.ts';
import { type SimulatedWriters, sources } from './data-writers.ts';
import { shownTasks } from './shown-status.ts';

/** The commands by which a user gets data back, or gives it up. */
export class SimulatedRecovery {
  readonly #sim: SimulatedCluster;
  readonly #hosts: SimulatedHosts;
  readonly #writers: SimulatedWriters;
  #requests = 0;

  constructor(sim: SimulatedCluster, hosts: SimulatedHosts, writers: SimulatedWriters) {
    this.#sim = sim;
    this.#hosts = hosts;
    this.#writers = writers;
  }

  async forget(database: Served, node: string): Promise<void> {
    const request = { source: sources[database], node };
    const refusal = await giveUp(this.#writers.ledgers, database, () =>
      refusalOf(forgetVolume(this.#sim.store, request)),
    );
    if (refusal !== undefined) throw new AppError('failedPrecondition', refusal);
  }

  removeLeftovers(): void {
    const copies = listVolumeCopies(this.#sim.store.view()).filter(
      ({ leftover }) => leftover && isExpendable(leftover),
    );
    if (copies.length === 0) throw new AppError('notFound', 'there is no leftover');
    for (const { source, nodeId, hostname } of copies) {
      const holder = this.#sim.agents.find((one) => one.nodeId === nodeId && one.hasAgent);
      if (holder === undefined) continue;
      holder.disk.remove([source]);
      for (const ledger of Object.values(this.#writers.ledgers)) ledger.staleRemoved(hostOf(hostname));
    }
  }

  /** The user confirms that the owner's host is off only if it is, and waits until the cluster has noticed. */
  async promote(database: Named, node: string): Promise<void> {
    const { store, agents } = this.#sim;
    const ownerId = store.view().get('VOLUME', volumeNames[database])?.ownerNodeId ?? '';
    const isConfirmed = !agents.some(({ nodeId, isOn }) => nodeId === ownerId && isOn);
    if (isConfirmed) await this.#untilNoticed();
    const id = `p${(this.#requests += 1)}`;
    const { phase } = await promoteVolume(store, {
      id,
      source: volumeNames[database],
      node,
      isConfirmed,
      dryRun: false,
    });
    if (phase === 'PROMOTION_UNCONFIRMED') throw new AppError('failedPrecondition', 'the host is not off');
  }

  async restoreBackup({ subject, back, to, isRehearsal, withRelated, detach }: RestoreBackup): Promise<void> {
    const database = subject === 'stack' ? 'postgres' : subject;
    const atMs = back === 0 ? undefined : this.#hosts.backups.times.at(-1 - back);
    const node = to === 0 ? '' : this.#hosts.agent(hostAt(this.#writers.ledgers, { database, offset: to })).nodeId;
    const scope = subject === 'stack' ? { stack } : { source: sources[subject] };
    const name = isRehearsal ? `${subject === 'sqlite' ? '/srv/' : ''}trial${this.#requests}` : '';
    if (!detach) await this.#untilNoticed();
    await this.restore(
      { ...scope, ...(atMs !== undefined && { atMs }), ...(withRelated && { withRelated }), node, name },
      detach,
    );
  }

  async restore(fields: StartRestoreRequestInput, detach = false): Promise<void> {
    const { requests } = this.#hosts.backups;
    const id = `r${(this.#requests += 1)}x`;
    const request = decode('StartRestoreRequest', encode('StartRestoreRequest', { id, ...fields }));
    await requests.start(request, 'user', new AbortController().signal);
    // A rehearsal excuses no loss.
    if (request.name === '') this.#writers.restores.set(id, request.undo);
    if (detach) return;
    await this.until(() => !isRestoring(this.#sim.store.view()));
    if (requests.get(id).error !== '') throw new AppError('failedPrecondition', requests.get(id).error);
  }

  #untilNoticed(): Promise<boolean> {
    const { store, agents } = this.#sim;
    return this.until(() =>
      agents.every(({ nodeId, isOn }) => isOn || store.view().get('NODE', nodeId)?.status.state === 'DOWN'),
    );
  }

  /** Gives up after a minute. */
  async until(holds: () => boolean): Promise<boolean> {
    for (let seconds = 0; seconds < 60 && !holds(); seconds += 1) await this.#sim.clock.advance(1000);
    return holds();
  }

  async followOffers(): Promise<void> {
    const { store } = this.#sim;
    for (const { service, message } of this.waits()) {
      const database = databaseOf(service);
      if (database === undefined) continue;
      const ledger = this.#writers.ledgers[database];
      const { host } = ledger;
      const source = offeredAdoption(message, hostnameOf(host));
      const older = olderCopyToForget(message, ledger);
      const lost = listCopies(store.view()).find((copy) => copy.source === sources[database] && isGone(copy, ledger));
      const recovery = lost && offeredRecovery(message);
      if (source !== undefined) await refusalOf(adoptVolume(store, { source, node: this.#hosts.agent(host).nodeId }));
      else if (older !== undefined) await refusalOf(this.forget(database, older));
      else if (recovery === 'promote' && database !== 'sqlite') await refusalOf(this.promote(database, ''));
      else if (recovery === 'restore') await refusalOf(this.restore({ source: sources[database] }));
      else if (recovery === 'forget') await refusalOf(this.forget(database, lost?.nodeId ?? ''));
    }
  }

  waits(): { service: string; message: string }[] {
    return shownTasks(this.#sim.store)
      .filter(({ status }) => status.state === 'PENDING')
      .map(({ serviceName, status }) => ({ service: serviceName, message: status.message }));
  }
}

export async function refusalOf(command: Promise<unknown>): Promise<string | undefined> {
  try {
    await command;
    return undefined;
  } catch (error) {
    if (!(error instanceof AppError) || error.code === 'internal') throw error;
    return error.message;
  }
}
