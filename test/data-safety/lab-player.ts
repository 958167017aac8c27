import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import type { Revisions } from '../../proto/model/stacks/revisions.ts';
import { listNodes, listServices, listTasks, openOwnCluster, tryTsctl, tsctl, waitLimitMs } from '../e2e/cluster.ts';
import type { Cluster, Service } from '../e2e/cluster.ts';
import {
  databaseOf,
  databases,
  hosts,
  labelChangesOf,
  labelsOf,
  named,
  plainDeploy,
  Release,
  served,
  serverOf,
  stack,
  volumeNames,
} from './commands.ts';
import type { Checkout, Command, Database, Deploy, Host, Named, Protect, Repertoire, Served } from './commands.ts';
import { flag, LabCli, longTimeoutSeconds, refusalOf, timeoutSeconds, type Refusal } from './lab-cli.ts';
import { LabHosts } from './lab-hosts.ts';
import { LabRecovery } from './lab-recovery.ts';
import { LabReports, parseRows } from './lab-reports.ts';
import { createLedgers, problemsOf } from './ledger.ts';
import { hostAt, isGone, offeredAdoption, offeredRecovery, olderCopyToForget, type Player } from './play.ts';
import { composeFile, listenToWriters, locate, preparations, scriptOf, writersImage } from './project.ts';
import { mountsCopy, plainTarget, Releases, type ReleaseOptions, type ReleasePorts } from './releases.ts';

/** How long a database may be silent during recovery before the user steps in again. */
const silenceMs = 10_000;

interface LabOptions {
  readonly seed: number;
  readonly repertoire: Repertoire;
  /** Every sequence starts with this many. */
  readonly managerCount: number;
  /** Without it, the lab runs the sources. */
  readonly programs: string | undefined;
}

function messageFlag(message: string): string[] {
  return flag(message !== '', `--message=${message}`);
}

/** Plays commands with `tsctl`. For the basic ones, it uses only what released versions have. */
export class LabPlayer implements Player {
  readonly ledgers = createLedgers(Date.now);
  readonly #hosts: LabHosts;
  /** Absent with the basic commands. */
  readonly #reports: LabReports | undefined;
  readonly #releases: Releases | undefined;
  readonly #cli: LabCli;
  readonly #recovery: LabRecovery;
  readonly #cluster: Cluster;
  readonly #work: string;
  readonly #release = new Release();
  readonly #listeners: Socket[] = [];
  /** The checkout of the first deploy, which decides the path of the SQLite database. */
  readonly #home: Checkout;
  /** The file alternates between these. */
  readonly #images: string[] = [];

  private constructor(cluster: Cluster, work: string, home: Checkout, repertoire: Repertoire) {
    this.#hosts = new LabHosts(cluster, work);
    this.#reports = repertoire === 'all' ? new LabReports(cluster, this.ledgers) : undefined;
    this.#cli = new LabCli(cluster);
    this.#recovery = new LabRecovery(this.#cli, this.#hosts, this.ledgers, this.#reports);
    this.#cluster = cluster;
    this.#work = work;
    this.#home = home;
    const ports: ReleasePorts = {
      history: () => this.#history(),
      specsOf: async (database) => (await this.#services(database)).map(({ spec }) => spec),
      deploy: (options) => this.#deployRelease(options),
      rollBackWithData: (revision, options) => this.#rollBackWithData(revision, options),
      settle: async () => {
        await this.#hosts.powerOn(hosts);
        await this.#awaitRestore();
        await sleep(3000);
      },
    };
    this.#releases = this.#reports && new Releases(ports, this.#release, this.ledgers, this.#reports.rollbacks);
  }

  get #image(): string {
    return this.#images[this.#release.images % this.#images.length] ?? '';
  }

  /** Starts a lab in which all databases take writes. */
  static async start(name: string, { seed, repertoire, managerCount, programs }: LabOptions): Promise<LabPlayer> {
    const size = { hostCount: hosts.length, managerCount, ...(programs === undefined ? {} : { programs }) };
    const cluster = await openOwnCluster(name, size);
    const work = await mkdtemp(join(tmpdir(), 'tallship-data-safety-'));
    const player = new LabPlayer(cluster, work, seed % 2 === 0 ? 'server' : 'ci', repertoire);
    try {
      await player.#setUp();
    } catch (error) {
      await player.stop();
      throw error;
    }
    return player;
  }

  async stop(): Promise<void> {
    await lab.down(this.#cluster.lab);
    for (const listener of this.#listeners) listener.destroy();
    await rm(this.#work, { recursive: true });
  }

  saveLogs(directory: string): Promise<void> {
    return lab.saveLogs(this.#cluster.lab, directory);
  }

  async run(command: Command): Promise<Refusal> {
    const refusal = await this.#perform(command);
    await this.#judge();
    return refusal;
  }

  async #perform(command: Command): Promise<Refusal> {
    const wait = 'detach' in command && command.detach ? ['--detach'] : ['--quiet', '--timeout', '5s'];
    const host = 'offset' in command ? hostAt(this.ledgers, command) : 'h1';
    const service = 'database' in command ? ((await this.#services(command.database))[0]?.spec.name ?? 'none') : '';
    switch (command.kind) {
      case 'deploy':
        this.#release.edit(command);
        return this.#deploy(command, wait);
      case 'scale':
        return this.#cli.try('service', 'scale', ...wait, `${service}=${command.replicas}`);
      case 'update': {
        const order = command.startFirst ? 'start-first' : 'stop-first';
        return this.#cli.try('service', 'update', ...wait, '--force', '--update-order', order, service);
      }
      case 'constrain':
        return this.#cli.try('service', 'update', ...wait, '--constraint-add', `node.hostname==${host}`, service);
      case 'service-rollback':
        if (mountsCopy((await this.#services(command.database))[0]?.previousSpec))
          return 'the user does not return to a copy';
        return this.#cli.try('service', 'rollback', ...wait, service);
      case 'stack-rollback': {
        const revision = this.#releases === undefined ? 0 : plainTarget(await this.#history());
        return this.#cli.try('stack', 'rollback', ...wait, stack, ...flag(revision !== 0, `${revision}`));
      }
      case 'new-image':
      case 'rollback-with-data':
      case 'undo-rollback':
      case 'copy-data':
        return this.#releases?.run(command);
      case 'upgrade-data':
        return 'only the simulation runs upgrades';
      case 'stack-rm':
        return this.#cli.try('stack', 'rm', stack);
      case 'prune':
        return this.#prune(host);
      case 'drain':
        return this.#cli.try(
          'node',
          'update',
          '--availability',
          'drain',
          ...flag(command.moveVolumes, '--move-volumes'),
          host,
        );
      case 'undrain':
        return this.#undrain();
      case 'move':
        return this.#move(command.database, host, command.detach);
      case 'remove-stale':
        return this.#removeStale(command.database);
      case 'forget':
        return this.#recovery.forget(command.database, this.ledgers[command.database].host);
      case 'snapshot':
        return this.#hosts.snapshot();
      case 'restore':
        return this.#restoreCluster();
      case 'reboot':
        return this.#hosts.reboot(host);
      case 'power-cycle':
      case 'power-off':
        return this.#hosts.cut(host, command.kind);
      case 'power-on':
        return this.#hosts.powerOn(hosts);
      case 'protect':
        return this.#protect(command);
      case 'managers':
        return this.#hosts.setManagers(command.count);
      case 'promote':
        return this.#recovery.promote(command.database, flag(command.offset > 0, host), command.detach);
      case 'destroy':
        if (host === 'h1') return 'the user works on this host';
        await this.#hosts.cut(host, 'destroy');
        for (const database of databases) this.ledgers[database].hostDestroyed(host);
        return undefined;
      case 'backup':
        return this.#cli.tryFor(longTimeoutSeconds, 'backup', 'run');
      case 'backup-stack':
        return this.#cli.tryFor(longTimeoutSeconds, 'backup', 'run', '--stack', stack);
      case 'remove-leftovers':
        return this.#recovery.removeLeftovers(
          JSON.parse(await tsctl(this.#cluster, ['volume', 'ls', '--leftover', '-o', 'json'])),
        );
      case 'replace-host':
        return 'only the simulation replaces a working host';
      case 'stop-agent':
        return this.#hosts.stopAgent(host, command.awayMs);
      case 'backup-restore':
        return this.#recovery.restoreBackup(command);
      case 'undo': {
        const undo = this.#reports?.restoreIds.at(-1 - command.back) ?? 'none';
        this.#reports?.expectRestore({ undo });
        return this.#cli.tryFor(longTimeoutSeconds, 'backup', 'restore', '--undo', undo);
      }
      case 'stack-rm-volumes':
        return this.#recovery.removeWithVolumes();
      case 'wait':
        return sleep(5000, undefined);
      case 'await-failover':
        return (await this.#takesWrites(command.database, 70_000)) ? undefined : 'the database takes no writes';
    }
  }

  async recoverAndCheck(): Promise<void> {
    await this.#hosts.powerOn(hosts);
    await this.#hosts.setManagers(this.#cluster.lab.spec.managerCount);
    await this.#undrain();
    const deadlineMs = performance.now() + waitLimitMs;
    const unchecked = new Set(databases);
    const refusals = new Set<Refusal>();
    for (let round = 0; unchecked.size > 0 && problemsOf(this.ledgers).length === 0; round += 1) {
      if (performance.now() > deadlineMs) {
        const tasks = await tsctl(this.#cluster, ['stack', 'ps', '--no-trunc', stack]).catch(String);
        const details = [...refusals, tasks, await tsctl(this.#cluster, ['volume', 'ls', '--cluster'])].join('\n');
        throw new lab.TimeoutError(`${[...unchecked].join(' and ')} did not resume\n${details}`);
      }
      await this.#awaitRestore();
      refusals.add(await this.#resolveWaits(round));
      await Promise.all([...unchecked].map(async (one) => (await this.#check(one)) && unchecked.delete(one)));
    }
    await this.#reports?.checkKept(this.#image, await this.#cli.source('sqlite'));
  }

  /** Returns whether a restore is still under way. */
  async #judge(): Promise<boolean> {
    const untilMs = Date.now();
    const restore = await this.#reports?.collect();
    for (const database of databases) this.ledgers[database].judge(untilMs);
    return restore?.isSettled === false;
  }

  async #awaitRestore(): Promise<void> {
    if (await this.#judge()) await this.#cli.tryFor(longTimeoutSeconds, 'backup', 'restore', '--wait');
  }

  /** A cluster restore erases the reports of failovers and restores, so the ledgers must have them first. */
  async #restoreCluster(): Promise<undefined> {
    await this.#hosts.setManagers(1);
    await this.#awaitRestore();
    await this.#judge();
    return this.#hosts.restore();
  }

  async #setUp(): Promise<void> {
    for (const name of ['ledger', 'backups']) await mkdir(join(this.#work, name));
    for (const database of databases)
      this.#listeners.push(await listenToWriters(join(this.#work, 'ledger', database), this.ledgers[database]));
    const [first] = await Promise.all([
      pushImage(this.#cluster.lab, writersImage()),
      this.#hosts.shell(`tsctl credential create --role admin pipeline >${this.#work}/credential`),
    ]);
    this.#images.push(first);
    if (this.#releases !== undefined) this.#images.push(await pushImage(this.#cluster.lab, writersImage(2)));
    for (const image of this.#images)
      await Promise.all(hosts.map((on) => tsctl(this.#cluster, ['pull', image], { on })));
    await this.recoverAndCheck();
    if (this.#reports !== undefined)
      await tsctl(this.#cluster, ['backup', 'configure', '--keep-last', '99', join(this.#work, 'backups')]);
    await this.#hosts.snapshot();
  }

  /** Deploys again if a service is gone or stays silent, and adopts the newest copy where a task's message offers that. */
  async #resolveWaits(round: number): Promise<Refusal> {
    // A new, empty database needs a node without a stale copy.
    for (const database of named) if (this.ledgers[database].isGivenUp) await this.#removeStale(database);
    for (const { status, serviceName } of await listTasks(this.#cluster)) {
      const database = databaseOf(serviceName);
      if (round === 0 || database === undefined || status.state !== 'PENDING') continue;
      const ledger = this.ledgers[database];
      const { host } = ledger;
      const source = offeredAdoption(status.message, host);
      if (source !== undefined) return this.#cli.try('volume', 'adopt', source, host);
      const older = olderCopyToForget(status.message, ledger);
      if (older !== undefined) return this.#recovery.forget(database, older);
      const own = await this.#cli.source(database);
      const lost = (await this.#cli.copies()).find((copy) => copy.source === own && isGone(copy, ledger));
      const recovery = lost && offeredRecovery(status.message);
      if (recovery === 'promote' && database !== 'sqlite') return this.#recovery.promote(database, [], false);
      if (recovery === 'restore')
        return this.#recovery.restoreBackup({ subject: database, back: 0, to: 0, isRehearsal: false, detach: false });
      if (recovery === 'forget') return this.#recovery.forget(database, lost?.hostname ?? '');
    }
    const services = await Promise.all(served.map((database) => this.#services(database)));
    const isStopped = services.some((list) => list.every(({ spec }) => spec.replicas === 0));
    // A later deploy would interrupt a start that is merely slow, so it changes nothing in the file.
    if (!isStopped && round % 2 === 0) return undefined;
    return this.#deploy(plainDeploy(this.#home), ['--detach']);
  }

  /** Returns false if the database takes no writes, or its task ends before it can be read. */
  async #check(database: Database): Promise<boolean> {
    if (!(await this.#takesWrites(database, silenceMs))) return false;
    await this.#judge();
    const compare = this.ledgers[database].expectRows();
    for (const { spec } of await this.#services(serverOf(database))) {
      const check = ['tsctl', 'task', 'exec', spec.name, ...scriptOf('check', database)];
      const { code, stdout, stderr } = await lab.execResult(this.#cluster.lab, 'h1', check, { timeoutMs: waitLimitMs });
      const isDamaged = /^ERROR: |malformed|not a database|no such table/m.test(stderr);
      if (code !== 0 && !isDamaged) continue;
      const [integrity = '', ...lines] = stdout.trim().split('\n');
      compare(parseRows(lines), isDamaged ? stderr : integrity);
      return true;
    }
    return false;
  }

  #takesWrites(database: Database, timeoutMs: number): Promise<boolean> {
    const ledger = this.ledgers[database];
    const { count } = ledger;
    const hasNews = (): true | undefined => ledger.count > count || problemsOf(this.ledgers).length > 0 || undefined;
    return lab.until('a row is written', hasNews, { timeoutMs }).catch(() => false);
  }

  async #history(): Promise<Revisions> {
    const { code, stdout } = await tryTsctl(this.#cluster, ['stack', 'history', '-o', 'json', stack]);
    const revisions: Revisions = code === 0 ? JSON.parse(stdout) : [];
    return revisions.toSorted((a, b) => a.revision - b.revision);
  }

  async #deployRelease({ detach = false, message = '', copiesData = false, cut }: ReleaseOptions): Promise<Refusal> {
    const flags = [detach ? '--detach' : '--quiet', ...messageFlag(message), ...flag(copiesData, '--copy-data')];
    const [refusal] = await Promise.all([
      this.#deploy(plainDeploy(this.#home), flags, longTimeoutSeconds),
      cut && sleep(cut.afterMs).then(() => this.#hosts.cut(cut.host, 'power-cycle')),
    ]);
    // The deploy goes on if its client has lost power.
    if (cut !== undefined) await this.#cli.tryFor(longTimeoutSeconds, 'stack', 'wait', stack);
    return refusal;
  }

  /** Always waits, because only the latest restore is reported, and the next command could start another or erase it. */
  async #rollBackWithData(revision: number, { message = '' }: ReleaseOptions): Promise<Refusal> {
    const args = ['stack', 'rollback', '--with-data', '--force', '--quiet', ...messageFlag(message)];
    return this.#cli.tryFor(longTimeoutSeconds, ...args, stack, `${revision}`);
  }

  #deploy(deploy: Deploy, wait: readonly string[], seconds = timeoutSeconds): Promise<Refusal> {
    const { host, directory } = locate(deploy.checkout);
    const credential = host === 'h1' ? '' : `TALLSHIP_CREDENTIAL_FILE=${this.#work}/credential`;
    const flags = [...wait, ...flag(deploy.prune, '--prune')].join(' ');
    const script = `mkdir -p ${directory}; cd ${directory}; ${preparations[deploy.checkout]}; cat >compose.yaml
      ${credential} timeout ${seconds} tsctl stack deploy -c compose.yaml ${flags} ${stack}`;
    const input = composeFile(this.#release, deploy, this.#image, join(this.#work, 'ledger'));
    return lab.execResult(this.#cluster.lab, host, ['sh', '-ec', script], { input }).then(refusalOf);
  }

  async #prune(host: Host): Promise<Refusal> {
    const refusal = await this.#cli.try('--node', host, 'system', 'prune', '--force', '--volumes');
    return refusal ?? this.#cli.try('--node', host, 'volume', 'prune', '--force', '--all');
  }

  async #undrain(): Promise<undefined> {
    for (const { id, spec } of await listNodes(this.#cluster))
      if (spec.availability !== 'ACTIVE')
        await tsctl(this.#cluster, ['node', 'update', '--availability', 'active', id]);
  }

  async #move(database: Served, host: Host, detach: boolean): Promise<Refusal> {
    return this.#cli.try('volume', 'move', ...flag(detach, '--detach'), await this.#cli.source(database), host);
  }

  /** Trusts the cluster about which copies are stale, as a user would. */
  async #removeStale(database: Named): Promise<Refusal> {
    const stale = (await this.#cli.copies()).filter(
      ({ source, status }) => source === volumeNames[database] && status === 'stale',
    );
    let refusal: Refusal = 'no copy is stale';
    for (const { hostname } of stale) refusal = await this.#removeCopy(database, hostname);
    return refusal;
  }

  async #removeCopy(database: Named, host: string): Promise<Refusal> {
    const refusal = await this.#cli.try('--node', host, 'volume', 'rm', volumeNames[database]);
    if (refusal === undefined) this.ledgers[database].staleRemoved(host);
    return refusal;
  }

  #protect(command: Protect): Promise<Refusal> {
    if (command.via === 'compose') {
      this.#release.volumeLabels[command.database] = labelsOf(command);
      return this.#deploy(plainDeploy(this.#home), ['--quiet', '--timeout', '5s']);
    }
    const { addLabels, removeLabels } = labelChangesOf(command);
    const added = Object.entries(addLabels).flatMap(([key, value]) => ['--label-add', `${key}=${value}`]);
    return this.#cli.try(
      'volume',
      'update',
      ...added,
      ...removeLabels.flatMap((key) => ['--label-rm', key]),
      volumeNames[command.database],
    );
  }

  async #services(database: Served): Promise<Service[]> {
    return (await listServices(this.#cluster)).filter(({ spec }) => databaseOf(spec.name) === database);
  }
}
