/** An installation with small disks and several stacks, as its user sees it. */
import assert from 'node:assert/strict';
import { inspect } from 'node:util';
import type { Container } from '../../../agent/runtime/index.ts';
import type { CheckpointSummary } from '../../../proto/gen/tallship/v1/CheckpointSummary.ts';
import type { Leftover } from '../../../proto/gen/tallship/v1/Leftover.ts';
import type { StackRevision } from '../../../proto/gen/tallship/v1/StackRevision.ts';
import { isUnderway } from '../../../proto/model/backups/restore.ts';
import { formatCapabilities, formatVersion } from '../../../proto/model/cluster/format-version.ts';
import type { Task } from '../../../proto/model/index.ts';
import { trialFormats } from '../cluster/trial.ts';
import { Installation } from '../incidents/installation.ts';
import type { Run } from '../incidents/programs.ts';
import type { Server } from '../incidents/server.ts';
import type { World } from '../machine/world.ts';
import { Violation } from '../violation.ts';
import { SmallDisk, type Copy } from './small-disk.ts';
import {
  firstMounts,
  logged,
  migrated,
  replicated,
  roles,
  stacks,
  type Role,
  type Stack,
  type Traits,
} from './steps.ts';
import { databaseCommands, globalService, services, Writers } from './writers.ts';

export const hostnames = ['node1', 'node2', 'node3'];
const settleMsMax = 3 * 60_000;

export interface Said {
  readonly code: number;
  readonly text: string;
}

/** A revision for which `stack history` shows a checkpoint. */
export interface Offer {
  readonly stack: Stack;
  readonly revision: number;
  readonly checkpoint: CheckpointSummary;
  /** Whether this is the last healthy revision, and a later one has failed. */
  readonly isWayBack: boolean;
}

export type Listed = Leftover & { readonly source: string; readonly hostname: string };

/** What a deploy changes in the services that run. */
export interface Change {
  readonly images?: readonly Role[];
  /** Whether each new image crashes after its first write. It runs from then on, so that the stack can take other commands. */
  readonly isBad?: boolean;
  readonly mounts?: Partial<Record<Role, readonly string[]>>;
}

interface Instance {
  readonly hostname: string;
  readonly task: Task;
  readonly container: Container;
}

export class Site {
  readonly cluster: Installation;
  readonly disks: readonly SmallDisk[];
  readonly writers = new Writers();
  /** The bad images that crash when they next run. */
  readonly doomed = new Set<string>();
  /** The bad images that have crashed. */
  readonly crashed = new Set<string>();
  readonly #hasExtras: boolean;
  #releases = 0;

  private constructor(cluster: Installation, disks: readonly SmallDisk[], hasExtras: boolean) {
    this.#hasExtras = hasExtras;
    this.cluster = cluster;
    this.disks = disks;
  }

  static async open(world: World, { hasExtras, hasTrial }: Traits): Promise<Site> {
    const disks: SmallDisk[] = [];
    const equip = (server: Server): void => {
      disks.push(new SmallDisk(server.host));
      server.execs = databaseCommands(server.host);
      if (hasTrial) server.host.capabilities = withFormats(server.host.capabilities, trialFormats);
    };
    const cluster = await Installation.open(world, hostnames.length, equip, formatVersion - Number(hasTrial));
    return new Site(cluster, disks, hasExtras);
  }

  get isOnTrial(): boolean {
    return this.cluster.view().cluster()?.formatVersion !== formatVersion;
  }

  async endTrial(): Promise<void> {
    for (const { host } of this.disks) {
      host.capabilities = withFormats(host.capabilities, formatCapabilities);
      host.restart(100);
    }
    await this.settle();
    assert.equal(this.isOnTrial, false);
  }

  async deployAll(sizeMiBOf: () => number): Promise<void> {
    for (const service of services) this.writers.resizes.set(`${service}:/data`, sizeMiBOf());
    const deploys = stacks.map((stack) =>
      this.deploy(stack, this.fileOf(stack, { images: roles, mounts: firstMounts[stack] })),
    );
    for (const { code, text } of await Promise.all(deploys)) assert.equal(code, 0, text);
    await this.settle();
  }

  async tsctl(line: string, stdin = ''): Promise<Said> {
    const { code, stdout, stderr } = await this.cluster.type(`tsctl ${line}`, stdin);
    // The installation presses Ctrl-C when a command has taken too long.
    if (code === 130) throw new Violation('a command ends', `tsctl ${line}\n${stdout}${stderr}`);
    return { code: code ?? -1, text: stdout + stderr };
  }

  deploy(stack: Stack, file: object, ...flags: string[]): Promise<Said> {
    return this.tsctl(['stack deploy --no-resolve-image', ...flags, '-c -', stack].join(' '), JSON.stringify(file));
  }

  /** The Compose file of what runs now, with a change. */
  fileOf(stack: Stack, { images = [], mounts = {}, isBad = false }: Change): object {
    const [db = assert.fail(), app = assert.fail()] = roles.map((role) => {
      const { image = '', mounts: present = [] } = { ...this.instanceOf(`${stack}_${role}`)?.task.spec.container };
      const volumes = present.map(({ source, target }) =>
        source === '' ? target : `${source.replace(`${stack}_`, '')}:${target}`,
      );
      return { image: images.includes(role) ? this.#newImage(role, isBad) : image, volumes: mounts[role] ?? volumes };
    });
    const names = [...db.volumes, ...app.volumes].filter((one) => !one.startsWith('/')).map((one) => one.split(':')[0]);
    const copies = { 'tallship.copies': '2', 'tallship.copies.interval': '5s' };
    const labelsOf = (name = ''): object => (replicated.includes(stack) && name.startsWith('data') ? copies : {});
    const commands = { 'tallship.backup.dump': 'dump', 'tallship.backup.restore': 'load' };
    const [hasJob, hasLog] = [this.#hasExtras && migrated.includes(stack), this.#hasExtras && stack === logged];
    const extras = {
      ...(hasJob && {
        migrate: {
          image: images.includes('app') ? this.#newJobImage(stack) : this.imageOf(`${stack}_migrate`),
          depends_on: ['db'],
        },
      }),
      ...(hasLog && {
        log: {
          image: images.length === roles.length ? this.#newImage('log', false) : this.imageOf(globalService),
          volumes: ['logs:/data'],
          deploy: { mode: 'global' },
        },
      }),
    };
    const dependencies = {
      db: { condition: 'service_started' },
      ...(hasJob && { migrate: { condition: 'service_completed_successfully' } }),
    };
    return {
      services: { db: { ...db, deploy: { labels: commands } }, app: { ...app, depends_on: dependencies }, ...extras },
      volumes: Object.fromEntries(
        [...names, ...(hasLog ? ['logs'] : [])].map((name) => [name, { labels: labelsOf(name) }]),
      ),
    };
  }

  async offersOf(stack: Stack): Promise<Offer[]> {
    const history: Pick<StackRevision, 'revision' | 'status' | 'checkpoint'>[] = JSON.parse(
      await this.cluster.tsctl(`stack history -o json ${stack}`),
    );
    const lastWith = (wanted: string): number =>
      Math.max(0, ...history.flatMap(({ revision, status }) => (status === wanted ? revision : [])));
    return history.flatMap(({ revision, checkpoint }) => {
      const isWayBack = revision === lastWith('healthy') && revision < lastWith('failed');
      return checkpoint ? { stack, revision, checkpoint, isWayBack } : [];
    });
  }

  async leftovers(): Promise<Listed[]> {
    return JSON.parse(await this.cluster.tsctl('volume ls --leftover -o json'));
  }

  instanceOf(service: string): Instance | undefined {
    for (const { host } of this.disks) {
      const task = host.running().find(({ serviceName }) => serviceName === service);
      const container = host.containers.list().find(({ config }) => config.taskId === task?.id);
      if (task !== undefined && container !== undefined) return { hostname: host.nodeId, task, container };
    }
    return undefined;
  }

  revisionOf(stack: Stack): number {
    return this.cluster.view().lookup('REVISION', 'stack', stack).at(-1)?.summary.revision ?? 0;
  }

  imageOf(service: string): string {
    return this.cluster.view().byName('SERVICE', service)?.spec.task.container.image ?? '';
  }

  /** The volume or directory that a service has at `/data`. */
  sourceOf(service: string): string | undefined {
    return this.instanceOf(service)?.task.spec.container.mounts.find(({ target }) => target === '/data')?.source;
  }

  copies(): Copy[] {
    return this.disks.flatMap((disk) => disk.copies());
  }

  isInUse({ hostname, directory }: Copy): boolean {
    return this.server(hostname)
      .host.containers.list()
      .some(({ status, mounts }) => status === 'running' && mounts.some(({ source }) => source === directory));
  }

  disk(hostname: string): SmallDisk {
    return this.disks[hostnames.indexOf(hostname)] ?? assert.fail(hostname);
  }

  server(hostname: string): Server {
    return this.cluster.server(hostnames.indexOf(hostname) + 1);
  }

  /** Waits until every service runs and no operation does, and then for the nodes' inventories and a round of replication. */
  async settle(): Promise<void> {
    const endMs = this.cluster.clock.now() + settleMsMax;
    for (let calmMs = 0; calmMs < 8000;) {
      await this.cluster.wait(1000);
      const waits = this.#waits();
      calmMs = waits.length === 0 ? calmMs + 1000 : 0;
      if (waits.length > 0 && this.cluster.clock.now() > endMs)
        throw new Violation('the cluster settles', inspect(waits));
    }
  }

  #waits(): unknown[] {
    const view = this.cluster.view();
    return [
      ...services.filter((service) => this.instanceOf(service) === undefined),
      ...view.list('NODE').filter(({ status }) => status.state !== 'READY'),
      ...view.lookup('DEPLOYMENT', 'running'),
      ...view.list('RESTORE').filter((one) => isUnderway(one) || one.unclean.length > 0),
      ...view.list('VOLUME_MOVE').filter(({ unclean }) => unclean.length > 0),
      ...view.list('REPLICATION').filter(({ cleanups }) => cleanups.length > 0),
    ];
  }

  #newJobImage(stack: Stack): string {
    const image = `migrate:${(this.#releases += 1)}`;
    const step = (run: Run): void => {
      const database = this.instanceOf(`${stack}_db`);
      const host = database && this.server(database.hostname).host;
      if (host && this.writers.migrate({ ...database, host }, image, this.cluster.clock.now())) run.exit(0);
    };
    this.cluster.programs.set(image, { step });
    return image;
  }

  #newImage(role: string, isBad: boolean): string {
    const image = `${role}:${(this.#releases += 1)}`;
    if (isBad) this.doomed.add(image);
    const step = (run: Run): void => {
      this.writers.write(run, this.cluster.clock.now());
      if (!this.doomed.delete(image)) return;
      this.crashed.add(image);
      run.exit(1);
    };
    this.cluster.programs.set(image, { step });
    return image;
  }
}

function withFormats(capabilities: readonly string[], formats: readonly string[]): string[] {
  return [...capabilities.filter((one) => ![...formatCapabilities, ...trialFormats].includes(one)), ...formats];
}
