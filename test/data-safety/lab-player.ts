import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { listNodes, listServices, listTasks, openOwnCluster, tsctl, waitLimitMs } from '../e2e/cluster.ts';
import type { Cluster, Service } from '../e2e/cluster.ts';
import { databaseOf, databases, hosts, plainDeploy, Release, stack, volumeName } from './commands.ts';
import type { Checkout, Command, Database, Deploy, Host } from './commands.ts';
import { createLedgers, problemsOf } from './ledger.ts';
import { hostAt, offeredAdoption, olderCopyToForget, type Player } from './play.ts';
import { composeFile, listenToWriters, locate, preparations, writersImage } from './project.ts';

/** The user interrupts a command that takes longer. */
const timeoutSeconds = 20;
/** How long a database may be silent during recovery before the user steps in again. */
const silenceMs = 10_000;

type Refusal = string | undefined;

/** Plays commands with `tsctl`, using only what released versions have. */
export class LabPlayer implements Player {
  readonly ledgers = createLedgers();
  readonly #cluster: Cluster;
  readonly #work: string;
  readonly #release = new Release();
  readonly #listeners: Socket[] = [];
  /** The checkout of the first deploy, which decides the path of the SQLite database. */
  readonly #home: Checkout;
  #image = '';

  private constructor(cluster: Cluster, work: string, home: Checkout) {
    this.#cluster = cluster;
    this.#work = work;
    this.#home = home;
  }

  /** Starts a lab in which both databases take writes. Without `programs`, it runs the sources. */
  static async start(name: string, seed: number, programs?: string): Promise<LabPlayer> {
    const size = { hostCount: hosts.length, managerCount: 1, ...(programs === undefined ? {} : { programs }) };
    const cluster = await openOwnCluster(name, size);
    const work = await mkdtemp(join(tmpdir(), 'tallship-data-safety-'));
    const player = new LabPlayer(cluster, work, seed % 2 === 0 ? 'server' : 'ci');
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
    const wait = 'detach' in command && command.detach ? ['--detach'] : ['--quiet', '--timeout', '5s'];
    const host = 'offset' in command ? hostAt(this.ledgers, command) : 'h1';
    const service = 'database' in command ? ((await this.#services(command.database))[0]?.spec.name ?? 'none') : '';
    switch (command.kind) {
      case 'deploy':
        this.#release.edit(command);
        return this.#deploy(command, wait);
      case 'scale':
        return this.#try('service', 'scale', ...wait, `${service}=${command.replicas}`);
      case 'update': {
        const order = command.startFirst ? 'start-first' : 'stop-first';
        return this.#try('service', 'update', ...wait, '--force', '--update-order', order, service);
      }
      case 'constrain':
        return this.#try('service', 'update', ...wait, '--constraint-add', `node.hostname==${host}`, service);
      case 'service-rollback':
        return this.#try('service', 'rollback', ...wait, service);
      case 'stack-rollback':
        return this.#try('stack', 'rollback', ...wait, stack);
      case 'stack-rm':
        return this.#try('stack', 'rm', stack);
      case 'prune':
        return this.#prune(host);
      case 'drain':
        return this.#try(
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
        return this.#removeStale();
      case 'forget':
        return this.#forget();
      case 'snapshot':
        return this.#snapshot();
      case 'restore':
        return this.#restore();
      case 'power-cycle':
      case 'power-off':
        await lab.powerOff(this.#cluster.lab, host);
        // No command works without the manager.
        return command.kind === 'power-cycle' || host === 'h1' ? this.#powerOn([host]) : undefined;
      case 'power-on':
        return this.#powerOn(hosts);
    }
  }

  async recoverAndCheck(): Promise<void> {
    await this.#powerOn(hosts);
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
      refusals.add(await this.#resolveWaits(round));
      await Promise.all([...unchecked].map(async (one) => (await this.#check(one)) && unchecked.delete(one)));
    }
  }

  async #setUp(): Promise<void> {
    await mkdir(join(this.#work, 'ledger'));
    for (const database of databases)
      this.#listeners.push(await listenToWriters(join(this.#work, 'ledger', database), this.ledgers[database]));
    [this.#image] = await Promise.all([
      pushImage(this.#cluster.lab, writersImage()),
      this.#shell('h1', `tsctl credential create --role admin pipeline >${this.#work}/credential`),
    ]);
    await Promise.all(hosts.map((on) => tsctl(this.#cluster, ['pull', this.#image], { on })));
    await this.recoverAndCheck();
    await this.#snapshot();
  }

  /** Deploys again if a service is gone or stays silent, and adopts the newest copy where a task's message offers that. */
  async #resolveWaits(round: number): Promise<Refusal> {
    // A new, empty database needs a node without a stale copy.
    if (this.ledgers.postgres.isGivenUp) await this.#removeStale();
    for (const { status, serviceName } of await listTasks(this.#cluster)) {
      const database = databaseOf(serviceName);
      if (round === 0 || database === undefined || status.state !== 'PENDING') continue;
      const { host } = this.ledgers[database];
      const source = offeredAdoption(status.message, host);
      if (source !== undefined) return this.#try('volume', 'adopt', source, host);
      const older = olderCopyToForget(status.message, this.ledgers);
      if (older !== undefined) return this.#try('volume', 'forget', volumeName, older);
    }
    const services = await Promise.all(databases.map((database) => this.#services(database)));
    const isStopped = services.some((list) => list.every(({ spec }) => spec.replicas === 0));
    // A later deploy would interrupt a start that is merely slow, so it changes nothing in the file.
    return isStopped || round % 2 === 1 ? this.#deploy(plainDeploy(this.#home), ['--detach']) : undefined;
  }

  /** Returns false if the database takes no writes, or its task ends before it can be read. */
  async #check(database: Database): Promise<boolean> {
    const ledger = this.ledgers[database];
    const { count } = ledger;
    const hasNews = (): true | undefined => ledger.count > count || problemsOf(this.ledgers).length > 0 || undefined;
    if (!(await lab.until('a row is written', hasNews, { timeoutMs: silenceMs }).catch(() => false))) return false;
    const compare = ledger.expectRows();
    for (const { spec } of await this.#services(database)) {
      const check = ['tsctl', 'task', 'exec', spec.name, `check-${database}`];
      const { code, stdout, stderr } = await lab.execResult(this.#cluster.lab, 'h1', check, { timeoutMs: waitLimitMs });
      const isDamaged = /^ERROR: |malformed|not a database|no such table/m.test(stderr);
      if (code !== 0 && !isDamaged) continue;
      const [integrity = '', ...lines] = stdout.trim().split('\n');
      const rows = lines.map((line) => line.split('|')).map(([row, writer = '']) => [Number(row), writer] as const);
      compare(new Map(rows), isDamaged ? stderr : integrity);
      return true;
    }
    return false;
  }

  #deploy(deploy: Deploy, wait: readonly string[]): Promise<Refusal> {
    const { host, directory } = locate(deploy.checkout);
    const credential = host === 'h1' ? '' : `TALLSHIP_CREDENTIAL_FILE=${this.#work}/credential`;
    const flags = [...wait, ...flag(deploy.prune, '--prune')].join(' ');
    const script = `mkdir -p ${directory}; cd ${directory}; ${preparations[deploy.checkout]}; cat >compose.yaml
      ${credential} timeout ${timeoutSeconds} tsctl stack deploy -c compose.yaml ${flags} ${stack}`;
    const input = composeFile(this.#release, deploy, this.#image, join(this.#work, 'ledger'));
    return lab.execResult(this.#cluster.lab, host, ['sh', '-ec', script], { input }).then(refusalOf);
  }

  async #prune(host: Host): Promise<Refusal> {
    const refusal = await this.#try('--node', host, 'system', 'prune', '--force', '--volumes');
    return refusal ?? this.#try('--node', host, 'volume', 'prune', '--force', '--all');
  }

  async #undrain(): Promise<undefined> {
    for (const { id, spec } of await listNodes(this.#cluster))
      if (spec.availability !== 'ACTIVE')
        await tsctl(this.#cluster, ['node', 'update', '--availability', 'active', id]);
  }

  /** After a restore, a move no longer replaces the copy that an earlier one left, so the user removes it as told. */
  async #move(database: Database, host: Host, detach: boolean): Promise<Refusal> {
    const args = ['volume', 'move', ...flag(detach, '--detach'), await this.#source(database), host];
    const refusal = await this.#try(...args);
    if (refusal?.includes(`${host} already has other data in volume ${volumeName}`) !== true) return refusal;
    return (await this.#try('--node', host, 'volume', 'rm', volumeName)) ?? this.#try(...args);
  }

  /** Trusts the cluster about which copies are stale, as a user would. */
  async #removeStale(): Promise<Refusal> {
    const stale = (await this.#copies()).filter(({ source, status }) => source === volumeName && status === 'stale');
    let refusal: Refusal = 'no copy is stale';
    for (const { hostname } of stale) refusal = await this.#try('--node', hostname, 'volume', 'rm', volumeName);
    return refusal;
  }

  /** The only command that gives up rows. */
  #forget(): Promise<Refusal> {
    const { postgres } = this.ledgers;
    return postgres.giveUp(() => this.#try('volume', 'forget', volumeName, postgres.host));
  }

  async #snapshot(): Promise<undefined> {
    await this.#shell('h1', `cd ${this.#work}; tsctl cluster snapshot new.snapshot; mv new.snapshot cluster.snapshot`);
  }

  /** The manager's host starts over from the latest snapshot with a new node ID, so its former node is removed. */
  async #restore(): Promise<undefined> {
    await this.#shell('h1', `tsctl cluster leave --force; tsctl cluster restore ${this.#work}/cluster.snapshot`);
    for (const { id, description, spec } of await listNodes(this.#cluster))
      if (description.hostname === 'h1' && spec.role === 'WORKER') await this.#try('node', 'rm', '--force', id);
  }

  async #powerOn(names: readonly Host[]): Promise<undefined> {
    for (const host of names) {
      if ((await lab.initOf(this.#cluster.lab, host)) !== undefined) continue;
      await lab.powerOn(this.#cluster.lab, host, 'agent');
      await lab.waitForAgent(this.#cluster.lab, host);
      if (host === 'h1') await lab.until('the manager responds', () => listNodes(this.#cluster).catch(() => undefined));
    }
  }

  async #services(database: Database): Promise<Service[]> {
    return (await listServices(this.#cluster)).filter(({ spec }) => databaseOf(spec.name) === database);
  }

  async #source(database: Database): Promise<string> {
    if (database === 'postgres') return volumeName;
    return (await this.#copies()).find(({ source }) => source.endsWith('/data'))?.source ?? 'none';
  }

  async #copies(): Promise<{ source: string; hostname: string; status: string }[]> {
    const [, ...lines] = (await tsctl(this.#cluster, ['volume', 'ls', '--cluster'])).trim().split('\n');
    return lines
      .map((line) => line.split(/\s+/))
      .map(([source = '', hostname = '', status = '']) => ({ source, hostname, status }));
  }

  #shell(host: string, script: string): Promise<string> {
    return lab.exec(this.#cluster.lab, host, ['sh', '-ec', script], { timeoutMs: waitLimitMs });
  }

  #try(...args: string[]): Promise<Refusal> {
    return lab.execResult(this.#cluster.lab, 'h1', ['timeout', `${timeoutSeconds}`, 'tsctl', ...args]).then(refusalOf);
  }
}

function flag(isSet: boolean, name: string): string[] {
  return isSet ? [name] : [];
}

function refusalOf({ code, stderr }: lab.RunResult): Refusal {
  if (/unknown (option|command)/.test(stderr)) throw new Error(stderr);
  return code === 0 ? undefined : `exit code ${code}: ${stderr.trim().replaceAll('\n', ' | ').slice(-400)}`;
}
