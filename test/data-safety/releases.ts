/** The commands that keep a checkpoint, restore one, or copy or upgrade data, for the lab and the simulation alike. */
import type { CheckpointSummary } from '../../proto/gen/tallship/v1/CheckpointSummary.ts';
import type { ServiceSpec } from '../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { RestoreStatus } from '../../proto/model/backups/restore.ts';
import { describeSource } from '../../proto/model/index.ts';
import { isVerified, type Revisions } from '../../proto/model/stacks/revisions.ts';
import { plainDeploy, stack, volumeNames } from './commands.ts';
import type { Host, Named, Release, ReleaseCommand } from './commands.ts';
import type { Ledgers, Rewind } from './ledger.ts';
import { hostOf, reportRestore } from './reports.ts';

type Refusal = string | undefined;

export interface ReleaseOptions {
  readonly detach?: boolean;
  readonly message?: string;
  readonly copiesData?: boolean;
  /** The database that gets dump and restore labels, and is upgraded with them. Only the simulation can do that. */
  readonly upgraded?: Named;
  /** A host that briefly loses power during the deploy. */
  readonly cut?: { readonly host: Host; readonly afterMs: number };
}

/** What a player does for these commands. Unless they are detached, a deploy and a rollback resolve when they have ended. */
export interface ReleasePorts {
  history(): Promise<Revisions>;
  specsOf(database: Named): Promise<readonly ServiceSpec[]>;
  deploy(options: ReleaseOptions): Promise<Refusal>;
  rollBackWithData(revision: number, options: ReleaseOptions): Promise<Refusal>;
  /** Powers all hosts on, and lets a few seconds pass. */
  settle(): Promise<unknown>;
}

/** The message of the revisions that `copy-data` leaves in the history. */
const copyMessage = 'copy';
const attemptsMax = 4;

/** Whether the spec mounts the copy of a `copy-data`. A rollback to it would return to older rows, as the user has asked. */
export function mountsCopy(spec: ServiceSpec | undefined): boolean {
  return spec?.task.container.mounts.some(({ source }) => /-copy\d+$/.test(source)) === true;
}

/** The revision to name in a plain rollback so that it does not return to a copy. It is 0 if the default cannot do that. */
export function plainTarget(history: Revisions): number {
  if (history.every(({ message }) => message !== copyMessage)) return 0;
  const others = history.filter(({ message }) => message !== copyMessage);
  return (others.findLast((one) => isVerified(one) && !one.current) ?? others.at(-1))?.revision ?? -1;
}

/** Tells the ledgers what the user was told before each rollback with data, once the cluster has replaced the data. */
export class RollbackReports {
  readonly #ledgers: Ledgers;
  /** By the subject of the restore. `left` is a database that returns from its copy, for which the restore has no item. */
  readonly #shown = new Map<string, { parts: CheckpointSummary['parts']; left: Left | undefined }>();
  /** The rewind that has set each copy aside, by the copy's host and name. */
  readonly #restoreIdsByKeptName = new Map<string, string>();
  /** The copies that upgrades have set aside, by host and name. A rollback to one returns to its time, and undoes no rewind. */
  readonly #keptByUpgrades = new Set<string>();
  readonly #reported = new Set<string>();

  constructor(ledgers: Ledgers) {
    this.#ledgers = ledgers;
  }

  expect(revision: number, { parts }: CheckpointSummary, left?: Left): void {
    this.#shown.set(`the checkpoint of revision ${revision} of stack ${stack}`, { parts, left });
  }

  /** Ignores a restore that no rollback has asked for. So a copy or an upgrade excuses no loss. */
  report({ id: restoreId, subject, items, isSwitched }: RestoreStatus, times: Pick<Rewind, 'sinceMs' | 'atMs'>): void {
    for (const { origin, hostname, kept } of items)
      if (origin === 'ORIGIN_UPGRADE') this.#keptByUpgrades.add(`${hostname} ${kept}`);
    const shown = this.#shown.get(subject);
    if (shown === undefined || !isSwitched || this.#reported.has(restoreId)) return;
    this.#reported.add(restoreId);
    const id = `rollback ${restoreId}`;
    const partOf = (name: string) => shown.parts.find((part) => part.subject === name);
    reportRestore(this.#ledgers, items, ({ data, origin, from, hostname }) => {
      const keptName = `${hostname} ${from}`;
      const isUndo = (origin === 'ORIGIN_KEPT' || origin === 'ORIGIN_KEPT_COPY') && !this.#keptByUpgrades.has(keptName);
      const undo = isUndo ? (this.#restoreIdsByKeptName.get(keptName) ?? from) : undefined;
      // Data that the user was not told about must keep all its rows.
      const timeMs = partOf(describeSource(data.source, data.anonymous))?.takenAtMs ?? times.atMs;
      return { id, ...times, to: undo === undefined ? { timeMs } : { undo } };
    });
    for (const { hostname, kept } of items) this.#restoreIdsByKeptName.set(`${hostname} ${kept}`, id);
    const part = shown.left && partOf(describeSource(volumeNames[shown.left.database]));
    if (shown.left === undefined || part === undefined) return;
    const [host, to] = [hostOf(part.hostname), { timeMs: part.takenAtMs }];
    this.#ledgers[shown.left.database].rewound({ id, ...times, to, host, keptOn: host, keptAs: shown.left.copy });
  }
}

interface Left {
  readonly database: Named;
  readonly copy: string;
}

export class Releases {
  readonly #ports: ReleasePorts;
  readonly #release: Release;
  readonly #ledgers: Ledgers;
  readonly #reports: RollbackReports;
  #copies = 0;

  constructor(ports: ReleasePorts, release: Release, ledgers: Ledgers, reports: RollbackReports) {
    this.#ports = ports;
    this.#release = release;
    this.#ledgers = ledgers;
    this.#reports = reports;
  }

  async run(command: ReleaseCommand): Promise<Refusal> {
    if (command.kind === 'copy-data') return this.#copy(command.database, command.powerCycleMs);
    const { detach } = command;
    if (command.kind === 'new-image' || command.kind === 'upgrade-data') {
      this.#release.edit(plainDeploy('ci'));
      this.#release.images += 1;
      if (command.kind !== 'upgrade-data') return this.#ports.deploy({ detach });
      const { database, powerCycleMs } = command;
      return this.#ports.deploy({ detach, upgraded: database, ...this.#cutOf(database, powerCycleMs) });
    }
    const offered = (await this.#ports.history()).filter((one) => one.checkpoint && one.message !== copyMessage);
    // What a rollback or an upgrade has set aside does not expire.
    const target =
      command.kind === 'rollback-with-data'
        ? (offered.at(-1 - command.back) ?? offered[0])
        : offered.findLast(({ checkpoint }) => checkpoint?.expiresAtMs === undefined);
    if (target?.checkpoint === undefined) return 'no revision has such a checkpoint';
    this.#reports.expect(target.revision, target.checkpoint);
    return this.#ports.rollBackWithData(target.revision, { detach });
  }

  #cutOf(database: Named, afterMs: number | undefined): Pick<ReleaseOptions, 'cut'> {
    return afterMs === undefined ? {} : { cut: { host: this.#ledgers[database].host, afterMs } };
  }

  /** All other commands know a database by its usual volume, so this one ends with the database back there. */
  async #copy(database: Named, powerCycleMs: number | undefined): Promise<Refusal> {
    const ports = this.#ports;
    await ports.settle();
    // Deploy the file as it is first, so that the mount is the only change.
    const unready = await ports.deploy({});
    if (unready !== undefined) return unready;
    await ports.settle();
    const before = (await ports.history()).at(-1)?.revision ?? 0;
    const copy = `${volumeNames[database]}-copy${(this.#copies += 1)}`;
    this.#release.copies.set(database, copy.slice(`${stack}_`.length));
    const cut = this.#cutOf(database, powerCycleMs);
    const refusal = await ports.deploy({ copiesData: true, message: copyMessage, ...cut });
    this.#release.copies.delete(database);
    let failure: Refusal = 'it has no checkpoint';
    for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
      await ports.settle();
      if (!(await ports.specsOf(database)).some(mountsCopy)) return refusal;
      const { checkpoint } = { ...(await ports.history()).find(({ revision }) => revision === before) };
      if (checkpoint === undefined) continue;
      this.#reports.expect(before, checkpoint, { database, copy });
      failure = await ports.rollBackWithData(before, { message: copyMessage });
    }
    throw new Error(`${database} cannot return from ${copy} to revision ${before}: ${failure}`);
  }
}
