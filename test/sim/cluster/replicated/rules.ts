import type { Container } from '../../../../agent/runtime/index.ts';
import type { View } from '../../../../manager/store/index.ts';
import type { Failover } from '../../../../proto/gen/tallship/v1/Failover.ts';
import type { Task } from '../../../../proto/model/index.ts';
import { needsLease } from '../../../../proto/model/cluster/outage.ts';
import type { Restore } from '../../../../proto/model/backups/restore.ts';
import type { SimulatedHost } from '../../agent/host.ts';
import { Bucket } from '../../machine/bucket.ts';
import { epochMs } from '../../machine/globals.ts';
import { Violation } from '../../violation.ts';
import type { DatabaseObserver, WholeCluster } from '../whole.ts';
import { Database, type History } from './database.ts';
import { describe, fileOf, missingFrom, noRow, Rows, textIn, volumesOf } from './rows.ts';
import type { Setup } from './users.ts';

/** A history that a failover or a restore has ended. Its host may still be adding to it. */
interface Ended {
  readonly rule: string;
  readonly history: History;
  readonly host: SimulatedHost | undefined;
  /** The volumes that were said to keep it, in the order of the sources. Absent once a restore may have renamed them. */
  keptAs: readonly string[] | undefined;
  /** The tasks that a user chose to leave running on an unreachable host. */
  readonly abandonedTaskIds: readonly string[];
}

const idleWritesMax = 20;

const rules = {
  writers: 'a volume has one writer',
  copies: 'one copy of a volume is in use',
  interval: 'a failover loses only the reported interval',
  diverged: 'a failover keeps the rows that it loses',
  move: 'a move loses nothing',
  start: 'no task starts on an empty, partial or older copy',
  standby: 'a standby copy is complete',
  automatic: 'a failover is automatic only where allowed',
  backup: 'a backup has the rows of one instant',
  restored: "a restore gives the backup's rows",
  replaced: 'a restore keeps what it replaces',
  quiet: 'no write causes the next',
} as const;

/** Compares what the hosts' disks and databases have with what the cluster has told its users. */
export class ReplicatedRules implements DatabaseObserver {
  readonly rows = new Rows();
  readonly #setup: Setup;
  readonly #cluster: () => WholeCluster;
  #history: History = { last: noRow };
  #lastHost: SimulatedHost | undefined;
  #databases: Database[] = [];
  readonly #ended: Ended[] = [];
  /** The events that have been checked. */
  readonly #seen = new Set<string>();
  readonly #rounds = new Set<string>();
  readonly #replacedBy = new Map<string, History>();
  /** When each node that is not ready was last ready. */
  readonly #readyAtMs = new Map<string, number>();
  #view: View | undefined;
  /** Consecutive writes that changed nothing. */
  #idleWrites = 0;

  constructor(setup: Setup, cluster: () => WholeCluster) {
    this.#setup = setup;
    this.#cluster = cluster;
  }

  /** The running database that has the current history. */
  get current(): Database | undefined {
    return this.#databases.find(({ isRunning, history }) => isRunning && history === this.#history);
  }

  onStart(host: SimulatedHost, task: Task, container: Container): void {
    this.#checkCopies(host, task);
    if (task.serviceName !== 'db') return;
    const history = this.#abandonedHistoryOf(task) ?? this.#history;
    this.#databases = this.#databases.filter(({ isRunning }) => isRunning);
    const other = this.#databases.find((one) => one.history === history || !this.#abandonedHistoryOf(one.task));
    if (other !== undefined && history === this.#history)
      this.#break(
        rules.writers,
        `${task.id} starts on ${host.nodeId} while ${other.task.id} runs on ${other.host.nodeId}`,
      );
    const isMoved = this.#lastHost !== undefined && host !== this.#lastHost && this.#ownerId === host.nodeId;
    for (const source of this.#setup.sources)
      this.#expect(isMoved ? rules.move : rules.start, host, source, history.last.text);
    if (history === this.#history) this.#lastHost = host;
    if (isMoved) this.#count('moves');
    this.#databases.push(new Database(host, task, container, history, this.rows));
  }

  onView(view: View): void {
    const before = this.#view ?? view;
    const { nowMs } = this.#cluster().managers.world;
    this.#view = view;
    for (const { id, status } of before.list('NODE')) if (status.state === 'READY') this.#readyAtMs.set(id, nowMs);
    const { lastFailover, promotion } = view.get('REPLICATION', this.#setup.sources[0] ?? '') ?? {};
    if (promotion?.isAutomatic === true && this.#isNew(`promotion ${promotion.id}`)) this.#checkAutomatic(view);
    if (lastFailover !== undefined && this.#isNew(`failover ${lastFailover.id}`))
      this.#onFailover(lastFailover, view, before);
    for (const restore of view.list('RESTORE'))
      if (restore.status.isSwitched && this.#isNew(`restore ${restore.id}`)) this.#onRestore(restore, view);
    for (const { id, manifestId } of view.list('BACKUP_RUN'))
      if (manifestId !== '' && this.#isNew(`backup ${id}`)) this.#checkBackup(id, view);
    this.#checkStandbys(view);
    this.#checkQuiet(view, before);
  }

  /** With `isSettled`, the rows must also be under the name that the user was told. */
  checkKept(isSettled: boolean): void {
    const { hosts } = this.#cluster();
    for (const { rule, history, host, keptAs } of this.#ended) {
      const { text } = history.last;
      for (const [at, source] of this.#setup.sources.entries()) {
        const holds = (one: SimulatedHost, name: string): boolean =>
          name.startsWith(source) && textIn(one, name).startsWith(text);
        const name = keptAs?.[at];
        if (text !== '' && !hosts.some((one) => volumesOf(one).some((volume) => holds(one, volume))))
          this.#break(rule, `no volume has the ${describe(text)} that ${source} had on ${host?.nodeId}`);
        else if (isSettled && host !== undefined && name !== undefined && !holds(host, name))
          this.#break(rule, `${name} on ${host.nodeId} has ${describe(textIn(host, name))}, not ${describe(text)}`);
      }
    }
  }

  /** Every service of these worlds mounts the first volume. */
  #checkCopies(host: SimulatedHost, task: Task): void {
    if (this.#abandonedHistoryOf(task) !== undefined) return;
    for (const other of this.#cluster().hosts.filter(({ isOn }) => isOn)) {
      for (const one of other.running().filter((each) => each.id !== task.id && !this.#abandonedHistoryOf(each))) {
        const isPredecessor = one.serviceId === task.serviceId && one.slot === task.slot;
        if (other !== host)
          this.#break(rules.copies, `${task.id} starts on ${host.nodeId} while ${one.id} runs on ${other.nodeId}`);
        else if (isPredecessor && needsLease(one) && needsLease(task)) this.#count('fenced start-first updates');
      }
    }
  }

  get #ownerId(): string | undefined {
    return this.#view?.get('VOLUME', this.#setup.sources[0] ?? '')?.ownerNodeId;
  }

  #abandonedHistoryOf({ id }: Task): History | undefined {
    return this.#ended.find(({ abandonedTaskIds }) => abandonedTaskIds.includes(id))?.history;
  }

  #checkQuiet(view: View, before: View): void {
    const contentOf = (one: View): string =>
      JSON.stringify(one.list('REPLICATION').map((record) => ({ ...record, version: 0, updatedAtMs: 0 })));
    const isWritten = view.list('REPLICATION').some(({ version }) => version > before.version);
    this.#idleWrites = isWritten && contentOf(view) === contentOf(before) ? this.#idleWrites + 1 : 0;
    if (this.#idleWrites > idleWritesMax) this.#break(rules.quiet, 'a replication record is written again and again');
  }

  #checkAutomatic(view: View): void {
    const { managers, sources } = this.#setup;
    const manual = sources.find(
      (source) => (view.get('VOLUME_SETTINGS', source)?.labels['tallship.failover'] ?? 'manual') === 'manual',
    );
    if (managers < 3) this.#break(rules.automatic, `it began with ${managers} managers`);
    if (manual !== undefined) this.#break(rules.automatic, `it began although ${manual} does not ask for it`);
  }

  #onFailover(failover: Failover, view: View, before: View): void {
    const { from, to, isAutomatic, snapshotAtMs, lostMs, id, isOwnerConnected } = failover;
    const { sources, maxAgeMs } = this.#setup;
    const [host, old] = [this.#hostOf(to), this.#hostOf(from)];
    const texts = sources.map((source) => (host === undefined ? '' : textIn(host, source)));
    const [text = ''] = texts;
    const last = this.rows.lastOf(text);
    this.#count(isAutomatic ? 'automatic failovers' : 'promotions');
    if (last === undefined || !this.#history.last.text.startsWith(text) || texts.some((one) => one !== text))
      return this.#break(rules.start, `${id} activates ${texts.map(describe).join(' and ')} on ${to}`);
    const lost = missingFrom(text, this.#history.last);
    // For a silent owner, max-age ends when it was found lost. Without a fence, so does the reported loss.
    const early = lost.filter(({ atMs }) => atMs <= (this.#readyAtMs.get(from) ?? Infinity));
    const [firstMs = Infinity, lastMs = -Infinity] = [lost[0]?.atMs, early.at(-1)?.atMs];
    const [fromMs, toMs] = [snapshotAtMs - epochMs, snapshotAtMs - epochMs + lostMs + 1];
    const loss = `${id} loses rows from ${firstMs.toFixed(0)} to ${lastMs.toFixed(0)} ms`;
    if (firstMs < fromMs) this.#break(rules.interval, `${loss}, but reports a start at ${fromMs}`);
    const isFenced = sources.every((source) => before.get('REPLICATION', source)?.isFenced);
    const endMs = isAutomatic || isFenced || isOwnerConnected === true ? (lost.at(-1)?.atMs ?? -Infinity) : lastMs;
    if (endMs > toMs)
      this.#break(rules.interval, `${id} loses a row from ${endMs.toFixed(0)} ms, but reports an end at ${toMs}`);
    // The tasks of an owner that answers write on while the promotion stops them. The check above covers that time.
    const beganAtMs = (before.get('REPLICATION', sources[0] ?? '')?.promotion?.startedAtMs ?? Infinity) - epochMs;
    if (isAutomatic && Math.min(lastMs, beganAtMs) - firstMs > maxAgeMs)
      this.#break(rules.automatic, `${loss}, with a max-age of ${maxAgeMs} ms`);
    const names = sources.map((source) => view.get('REPLICATION', source)?.lastFailover?.divergedVolume ?? '');
    const isConfirmed = before.get('REPLICATION', sources[0] ?? '')?.promotion?.isConfirmed === true;
    this.#end({ rule: rules.diverged, host: old, keptAs: lost.length > 0 ? names : undefined }, isConfirmed, view);
    this.#history = { last };
    this.#lastHost = host;
  }

  #onRestore({ id, status: { items, backupId, subject } }: Restore, view: View): void {
    const [item] = items;
    const host = this.#hostOf(item?.nodeId ?? '');
    if (item === undefined || host === undefined) return this.#break(rules.restored, `${id} has no item`);
    const { source } = item.data;
    const [, undone] = [...this.#replacedBy].find(([earlier]) => subject.includes(earlier.slice(0, 12))) ?? [];
    const text = undone?.last.text ?? this.#backedUp(backupId, this.#setup.sources[0] ?? '', view) ?? '';
    this.#count(undone === undefined ? 'restores' : 'restores undone');
    this.#expect(undone === undefined ? rules.restored : rules.replaced, host, source, text);
    if (!this.#setup.sources.includes(source)) return;
    for (const ended of this.#ended) if (ended.host === host) ended.keptAs = undefined;
    const old = this.#hostOf(item.previousNodeId);
    this.#replacedBy.set(id, this.#history);
    this.#end({ rule: rules.replaced, host: old, keptAs: old === host ? [item.kept] : undefined }, old !== host, view);
    this.#history = { last: this.rows.lastOf(text) ?? noRow };
    this.#lastHost = host;
  }

  #end(ended: Pick<Ended, 'rule' | 'host' | 'keptAs'>, mayAbandon: boolean, view: View): void {
    const nodeId = ended.host?.nodeId ?? '';
    const isAbandoned = mayAbandon && view.get('NODE', nodeId)?.status.state !== 'READY' && ended.host?.isOn === true;
    const tasks = isAbandoned ? view.tasksOfNode(nodeId).filter((task) => !needsLease(task)) : [];
    this.#ended.push({ ...ended, history: this.#history, abandonedTaskIds: tasks.map(({ id }) => id) });
    this.checkKept(false);
  }

  #checkBackup(id: string, view: View): void {
    const texts = this.#setup.sources.flatMap((source) => this.#backedUp(id, source, view) ?? []);
    const [text] = texts;
    if (text === undefined) return;
    this.#count('backups');
    if (this.rows.lastOf(text) === undefined || texts.some((one) => one !== text))
      this.#break(rules.backup, `${id} has ${texts.map(describe).join(' and ')}`);
  }

  #backedUp(id: string, source: string, view: View): string | undefined {
    const { snapshots } = Bucket.of(this.#cluster().managers.world);
    const run = view.get('BACKUP_RUN', id);
    const snapshotId = run?.items.find(({ name }) => name === source)?.snapshotId ?? '';
    // Retention can remove the record of a backup while it is being restored. Its snapshots stay until the restore has ended.
    const tagged = [...snapshots.values()].findLast(({ tags }) =>
      [`run=${id}`, `item=${source}`].every((tag) => tags.includes(tag)),
    );
    const files = (run === undefined ? tagged : snapshots.get(snapshotId))?.files;
    return files && (new Map(files).get('rows') ?? '');
  }

  #checkStandbys(view: View): void {
    const { hosts } = this.#cluster();
    const texts = new Map<string, string>();
    for (const { id: source, standbys } of view.list('REPLICATION')) {
      for (const { nodeId, snapshot } of standbys) {
        const host = this.#hostOf(nodeId);
        if (snapshot === undefined || host?.pool === undefined) continue;
        const path = `${host.pool.snapshotRoot}/${source}/${snapshot.id}`;
        const original = new Map(hosts.flatMap(({ pool }) => pool?.taken.get(path) ?? [])).get('_data/rows') ?? '';
        const text = host.machine.disk.read(fileOf(path)) ?? '';
        const instant = `${nodeId} ${snapshot.takenAtMs}`;
        if (text === original && (texts.get(instant) ?? text) !== text)
          this.#break(rules.standby, `the copies of ${snapshot.takenAtMs} on ${nodeId} are from different instants`);
        texts.set(instant, text);
        const round = `${source} ${snapshot.takenAtMs}`;
        const [lacking] = this.#rounds.has(round) ? [] : missingFrom(text, this.#history.last);
        this.#rounds.add(round);
        if (text === original && lacking !== undefined && epochMs + lacking.atMs < snapshot.takenAtMs)
          this.#break(
            rules.interval,
            `${source} on ${nodeId} lacks row ${lacking.number}, which is older than the copy`,
          );
        if (text !== original)
          this.#break(
            rules.standby,
            `${source} ${snapshot.id} has ${describe(text)} on ${nodeId}, not ${describe(original)}`,
          );
      }
    }
  }

  #expect(rule: string, host: SimulatedHost, volume: string, expected: string): void {
    const text = textIn(host, volume);
    if (text !== expected)
      this.#break(rule, `${volume} on ${host.nodeId} has ${describe(text)}, not ${describe(expected)}`);
  }

  #hostOf(nodeId: string): SimulatedHost | undefined {
    return this.#cluster().hosts.find((host) => host.nodeId === nodeId);
  }

  #isNew(event: string): boolean {
    if (this.#seen.has(event)) return false;
    this.#seen.add(event);
    this.#cluster().managers.world.tell('rules', `see ${event}`);
    return true;
  }

  #count(what: string): void {
    this.#cluster().managers.world.tally.add(what);
  }

  #break(rule: string, text: string): void {
    this.#cluster().managers.report(new Violation(rule, text));
  }
}
