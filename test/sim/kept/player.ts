/** Types the commands of a step, and causes its fault. */
import assert from 'node:assert/strict';
import { checkpointLifeMs } from '../../../manager/volumes/kept/index.ts';
import { hostnames, type Change, type Offer, type Said, type Site } from './site.ts';
import { reserveMiB, sizeMiBOf } from './small-disk.ts';
import { chosen, replicated, roles, type Command, type Fault, type Stack } from './steps.ts';
import { stackOf } from './writers.ts';

/** A command or a fault that has happened to a stack. */
export interface Act extends Said {
  readonly kind: Command['kind'] | Fault['kind'];
  readonly stack: Stack;
  readonly line: string;
  /** The origin that `volume ls --leftover` must give for a copy that the act has left. */
  readonly origin?: string;
  /** The only service whose data the act may leave behind. */
  readonly service?: string;
  /** What `--dry-run` printed just before a deploy. */
  readonly plan?: string;
  /** The revision that a deploy has left, or whose checkpoint was deleted. It is 0 for `--all`. */
  readonly revision?: number;
  /** Whether a bad release has got as far as its crash. */
  readonly hasCrashed?: boolean;
  readonly target?: Offer;
  /** The operation whose leftovers were removed. */
  readonly operationId?: string;
  /** The host that a fault has struck. */
  readonly hostname?: string;
}

type Result = Omit<Act, 'kind' | 'stack'>;

export function sizeMiBFor(choice: number): number {
  return Math.floor(700 + 1800 * choice);
}

export class Player {
  readonly #site: Site;
  #mounts = 0;

  constructor(site: Site) {
    this.#site = site;
  }

  /** Returns nothing if there is nothing for the command to act on. */
  async run(command: Command): Promise<Act[]> {
    const { kind, stack, afterMs } = command;
    // Choose the arguments now, because the step's fault may stop the services.
    const perform = await this.#prepare(command);
    if (perform === undefined) return [];
    await this.#site.cluster.wait(afterMs);
    return [{ kind, stack, ...(await perform()) }];
  }

  /** Returns an act for each stack whose database the fault may have sent to its standby, and at least one. */
  async strike({ kind, stack, afterMs }: Fault): Promise<Act[]> {
    const site = this.#site;
    const { hostname } = site.instanceOf(`${stack}_db`) ?? assert.fail();
    const struck = replicated
      .filter((one) => site.instanceOf(`${one}_db`)?.hostname === hostname)
      .map((one) => ({ stack: one, service: `${one}_db`, source: site.sourceOf(`${one}_db`) }));
    const [server, done] = [
      site.server(hostname),
      { kind, hostname, line: `${kind} of ${hostname}`, code: 0, text: '' },
    ];
    await site.cluster.wait(afterMs);
    if (kind === 'reboot') await server.shutDown();
    else server.ingress.powerOff();
    await site.cluster.wait(kind === 'failover' ? 40_000 : 4000);
    const acts: Act[] = [];
    for (const { source, ...one } of struck) {
      if (kind === 'reboot') acts.push({ ...done, ...one, origin: 'before the move' });
      if (kind !== 'failover') continue;
      const said = await site.tsctl(`volume promote --force --host-is-off ${source}`);
      acts.push({ ...done, ...one, ...said, origin: 'before the failover' });
    }
    server.host.powerOn();
    return acts.length > 0 ? acts : [{ ...done, stack }];
  }

  async #prepare(command: Command): Promise<(() => Promise<Result>) | undefined> {
    const site = this.#site;
    const { stack, choice } = command;
    const role = site.sourceOf(`${stack}_${command.role}`) === undefined ? 'db' : command.role;
    const service = `${stack}_${role}`;
    const source = site.sourceOf(service) ?? assert.fail();
    const image = site.imageOf(service);
    const type = (line: string, more: Partial<Act>) => async () => ({ line, ...more, ...(await site.tsctl(line)) });
    const newMount = (): NonNullable<Change['mounts']> => {
      const name = `${source.replace(`${stack}_`, '').replace(/\d+$/, '')}${(this.#mounts += 1)}`;
      const anonymous = site.instanceOf(service)?.task.spec.container.mounts.filter((one) => one.source === '') ?? [];
      return { [role]: [`${name}:/data`, ...anonymous.map(({ target }) => target)] };
    };
    switch (command.kind) {
      case 'deploy':
        return this.#deploy(stack, { images: choice < 0.5 ? roles : [command.role] }, 'deploy');
      case 'bad-release': {
        const deploy = this.#deploy(stack, { images: [role], isBad: true }, 'deploy');
        return async () => {
          const result = await deploy();
          return { ...result, hasCrashed: site.crashed.has(site.imageOf(service)) && site.imageOf(service) !== image };
        };
      }
      case 'upgrade':
        return this.#deploy(stack, { images: choice < 0.5 ? roles : ['db'] }, 'upgrade', '--upgrade-service db');
      case 'copy-data':
        return this.#deploy(stack, { mounts: newMount() }, 'deploy', '--copy-data');
      case 'rollback': {
        const offers = await site.offersOf(stack);
        const target = offers.find(({ revision }) => revision === command.revision) ?? chosen(offers, choice);
        const origin = `before the rollback to revision ${target?.revision}`;
        return target && type(`stack rollback --with-data --force ${stack} ${target.revision}`, { target, origin });
      }
      case 'move': {
        const others = hostnames.filter((one) => one !== site.instanceOf(service)?.hostname);
        return type(`volume move ${source} ${chosen(others, choice)}`, { service, origin: 'before the move' });
      }
      case 'checkpoint-rm': {
        // The command refuses a checkpoint whose oldest part is a leftover, which does not expire.
        const expiring = (await site.offersOf(stack)).filter(
          ({ checkpoint }) => checkpoint.expiresAtMs === checkpoint.takenAtMs + checkpointLifeMs,
        );
        const revision = chosen([...expiring.map((one) => one.revision), 0], choice) ?? 0;
        return type(`stack checkpoint rm --yes ${stack} ${revision || '--all'}`, { revision });
      }
      case 'leftover-rm': {
        const isOwn = ({ source: name, hostname }: Record<'source' | 'hostname', string>): boolean =>
          site.copies().some((one) => one.name === name && one.hostname === hostname && stackOf(one.data) === stack);
        const operationId = chosen((await site.leftovers()).filter(isOwn), choice)?.operation?.id;
        return operationId === undefined ? undefined : () => this.#removeLeftovers(operationId);
      }
      case 'resize':
        return this.#resize(service, sizeMiBFor(choice));
    }
  }

  #deploy(stack: Stack, change: Change, noun: string, ...flags: string[]): () => Promise<Result> {
    const site = this.#site;
    const file = site.fileOf(stack, change);
    const revision = site.revisionOf(stack);
    return async () => {
      const { text: plan } = await site.deploy(stack, file, ...flags, '--dry-run');
      const line = ['stack deploy', ...flags, stack, JSON.stringify(change)].join(' ');
      return { line, plan, revision, origin: `before the ${noun}`, ...(await site.deploy(stack, file, ...flags)) };
    };
  }

  /** An operation's ID spares an unused directory, so this also types the command that is advised for it. */
  async #removeLeftovers(operationId: string): Promise<Result> {
    const line = `volume rm --leftover --yes ${operationId}`;
    const all = [await this.#site.tsctl(line)];
    for (const [, advice] of all[0]?.text.matchAll(/to remove it, run `tsctl (.*?)`/g) ?? [])
      all.push(await this.#site.tsctl(`${advice} --yes`));
    const code = all.find((said) => said.code !== 0)?.code ?? 0;
    return { line, operationId, code, text: all.map(({ text }) => text).join('') };
  }

  /** The data grows only into free space, because no simulated agent runs the monitor that would evict a checkpoint for it. */
  #resize(service: string, wantedMiB: number): () => Promise<Result> {
    const site = this.#site;
    const [data, disk] = [`${service}:/data`, site.disk(site.instanceOf(service)?.hostname ?? '')];
    return async () => {
      const presentMiB = sizeMiBOf(site.writers.of(data).at(-1)?.rows ?? '');
      const sizeMiB = Math.floor(Math.min(wantedMiB, presentMiB + Math.max(0, disk.freeMiB() - 2 * reserveMiB) / 3));
      site.writers.resizes.set(data, sizeMiB);
      await site.cluster.wait(2000);
      site.writers.resizes.delete(data);
      return { line: `${data} grows or shrinks to ${sizeMiB} MiB`, code: 0, text: '' };
    };
  }
}
