import { Violation } from '../violation.ts';
import type { ManagerCluster } from './cluster.ts';
import type { Image, Manager } from './manager.ts';

/** Short enough to catch a member between the steps of a join. */
const lookPeriodMs = 20;
const imagePeriodMs = 3000;

/**
 * Takes images of the managers' disks as VM snapshots do, and boots a manager from one. It keeps to the conditions of the guarantee in
 * manager/raft/README.md: one member is restored at a time, and it can reach all others unless it was the sole voter.
 */
export class Restores {
  readonly #cluster: ManagerCluster;
  readonly #images: { readonly manager: Manager; readonly image: Image; readonly kind: string }[] = [];
  readonly #latest = new Map<Manager, { readonly kind: string; readonly term: number; readonly atMs: number }>();

  constructor(cluster: ManagerCluster) {
    this.#cluster = cluster;
    this.#look();
  }

  #look(): void {
    const { world, managers } = this.#cluster;
    for (const manager of managers) {
      const status = manager.status();
      if (status === undefined || manager.isCorrupt || manager.isRestored) continue;
      const voters = status.members.filter(({ voter }) => voter).length;
      const kind = `${voters} of ${status.members.length} voting`;
      const latest = this.#latest.get(manager);
      if (latest?.kind === kind && latest.term === status.term && world.nowMs < latest.atMs + imagePeriodMs) continue;
      this.#latest.set(manager, { kind, term: status.term, atMs: world.nowMs });
      this.#images.push({ manager, image: manager.takeImage(status), kind });
    }
    world.after(lookPeriodMs, () => this.#look());
  }

  /** Restores a manager of a healed cluster while clients write, and waits until the cluster is whole again. */
  async restoreOne({ mayCutOff = true }: { readonly mayCutOff?: boolean } = {}): Promise<void> {
    const cluster = this.#cluster;
    const { world, managers } = cluster;
    const epoch = cluster.leader()?.status()?.epoch;
    const images = this.#images.filter(({ image }) => image.epoch === epoch);
    // Choose the kind first, because images from the short times with few voters are rare.
    const kind = world.pick([...new Set(images.map((one) => one.kind))]);
    const { manager, image } = world.pick(images.filter((one) => one.kind === kind)) ?? {};
    if (manager === undefined || image === undefined || managers.length < 2) return;
    const others = managers.filter((other) => other !== manager);
    cluster.clients.start(4);
    await cluster.run(500);
    const isApart = mayCutOff && image.wasSoleVoter && world.chance(0.5);
    if (!isApart && others.length > 1 && world.chance(0.5)) await this.#leaveBehind(manager, others);
    world.tally.add(`restores with ${kind}${isApart ? ', cut off' : ''}`);
    world.tell('fate', `${manager.machine.name} boots from a disk with ${kind}${isApart ? ', and is cut off' : ''}`);
    manager.restore(image, { isApart });
    if (isApart) this.#cut([manager], others, true);
    await cluster.run(6000);
    await cluster.heal();
    if (manager.isApart) cluster.report(new Violation('a restored member gives way', cluster.describe()));
    for (const one of managers) one.noteConfirmed();
  }

  /**
   * Commits entries on a bare majority that includes the victim, and reboots the others. The members that have these entries then cannot
   * reach those that lack them, so the victim's vote decides.
   */
  async #leaveBehind(victim: Manager, others: readonly Manager[]): Promise<void> {
    const cluster = this.#cluster;
    const lagging = others.filter((other) => other !== cluster.leader()).slice(0, Math.floor(others.length / 2));
    const complete = others.filter((other) => !lagging.includes(other));
    cluster.world.tally.add('restores beside lagging members');
    this.#cut(lagging, [victim, ...complete], true);
    await cluster.run(1000);
    cluster.keepDown(victim, Infinity);
    victim.machine.powerOff();
    for (const other of others) other.reboot();
    await cluster.run(10_000, () => others.every((other) => other.status() !== undefined));
    this.#cut(lagging, [victim], false);
    cluster.keepDown(victim, 0);
  }

  #cut(some: readonly Manager[], others: readonly Manager[], isCut: boolean): void {
    const { network } = this.#cluster;
    for (const { machine: a } of some)
      for (const { machine: b } of others) network.line(a, b).isCut = network.line(b, a).isCut = isCut;
  }
}
