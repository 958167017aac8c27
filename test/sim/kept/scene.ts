/** What the disks hold and what `tsctl` shows between two steps. */
import type { Act } from './player.ts';
import { hostnames, type Listed, type Offer, type Site } from './site.ts';
import type { Copy } from './small-disk.ts';
import { stacks } from './steps.ts';
import { services, stackOf } from './writers.ts';

export interface Scene {
  readonly atMs: number;
  readonly checkpoints: readonly Copy[];
  /** The copies of checkpoints that a node has deleted since the last scene, although the leader still wants them. */
  readonly evicted: readonly Copy[];
  /** The stacks that have taken space on a disk since the last scene, by hostname. */
  readonly growers: ReadonlyMap<string, readonly string[]>;
  /** The other copies that no container uses. */
  readonly unused: readonly Copy[];
  /** `SmallDisk.roomMiB`, by hostname. */
  readonly roomMiB: ReadonlyMap<string, number>;
  /** By service. */
  readonly taskIds: ReadonlyMap<string, string>;
  /** The last revision, by stack. */
  readonly revisions: ReadonlyMap<string, number>;
  readonly offers: readonly Offer[];
  readonly listed: readonly Listed[];
}

/** A step that has ended. */
export interface Played {
  readonly site: Site;
  readonly acts: readonly Act[];
  readonly hasFault: boolean;
  /** All scenes up to `before`. */
  readonly earlier: readonly Scene[];
  readonly before: Scene;
  readonly after: Scene;
}

export async function observe(site: Site): Promise<Scene> {
  const offers = (await Promise.all(stacks.map((stack) => site.offersOf(stack)))).flat();
  const [listed, copies] = [await site.leftovers(), site.copies()];
  for (const disk of site.disks) disk.freeMiB();
  const growers = new Map(site.disks.map(({ host, grown }) => [host.nodeId, [...grown].map(stackOf)]));
  const records = site.cluster.view().list('KEPT_COPY');
  const evicted = site.disks
    .flatMap(({ seen }) => [...seen.values()])
    .filter((copy) => !copies.some((one) => placeOf(one) === placeOf(copy)))
    .filter(({ name }) => records.some(({ location }) => name.endsWith(location)));
  for (const { seen, grown } of site.disks) {
    seen.clear();
    grown.clear();
  }
  return {
    evicted,
    growers,
    atMs: site.cluster.clock.now(),
    checkpoints: copies.filter(({ isCheckpoint }) => isCheckpoint),
    unused: copies.filter((copy) => !copy.isCheckpoint && !site.isInUse(copy)),
    roomMiB: new Map(hostnames.map((hostname) => [hostname, site.disk(hostname).roomMiB()])),
    taskIds: new Map(services.map((service) => [service, site.instanceOf(service)?.task.id ?? ''])),
    revisions: new Map(stacks.map((stack) => [stack, site.revisionOf(stack)])),
    offers,
    listed,
  };
}

/** The acts of other stacks that have taken space on a host while an act ran. */
export function rivalsOn({ acts, after }: Played, { stack }: Act, hostname: string): Act[] {
  return acts.filter((other) => other.stack !== stack && after.growers.get(hostname)?.includes(other.stack));
}

/** Whether a copy was evicted on a host to which another stack's command has copied data. Data that only grows evicts nothing. */
export function isEvictedByRival(played: Played, act: Act, copy: Copy): boolean {
  return (
    played.after.evicted.some((one) => placeOf(one) === placeOf(copy)) &&
    rivalsOn(played, act, copy.hostname).some(({ origin }) => origin !== undefined)
  );
}

export function placeOf({ name, hostname }: Pick<Copy, 'name' | 'hostname'>): string {
  return `${name} on ${hostname}`;
}
