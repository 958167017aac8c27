import { measurePath } from './network-paths.ts';
import { NetworkService } from './network-service.ts';
import { onSwarm, onTallship } from './two-systems.ts';

/**
 * What containers on different hosts get out of the network, beside the same between the hosts themselves and beside
 * Docker Swarm's overlay. Both systems are up at once and take turns, for figures of one machine drift by half within
 * an hour.
 */

const rounds = 3;
type Measurements = Map<string, number[]>;

function note(figures: Measurements, name: string, value: number): void {
  figures.set(name, [...(figures.get(name) ?? []), value]);
}

async function compare(services: readonly NetworkService[]): Promise<Measurements[]> {
  const systems = services.map((service) => ({ service, figures: new Map<string, number[]>() }));
  for (const { service, figures } of systems) {
    await service.create();
    note(figures, 'new task resolves in DNS: ms', await service.timeNewName());
  }
  for (let round = 0; round < rounds; round++)
    for (const { service, figures } of systems)
      for (const path of await service.paths())
        for (const [name, value] of await measurePath(service.lab, path)) note(figures, name, value);
  for (const { service, figures } of systems) note(figures, 'a killed task has none: ms', await service.timeLostName());
  return systems.map(({ figures }) => figures);
}

const median = (values: readonly number[] = []): number =>
  values.toSorted((one, other) => one - other)[values.length >> 1] ?? Number.NaN;

export async function run(): Promise<void> {
  const [own = new Map<string, number[]>(), peer] = await onTallship((ownLab, ownSocket) =>
    onSwarm((lab, socket) => compare([new NetworkService(ownLab, ownSocket), new NetworkService(lab, socket)])),
  );
  const rows = [...own].map(([what, values]) => {
    const [mine, other] = [median(values), median(peer?.get(what))];
    return { what, Tallship: mine.toFixed(1), 'Swarm 20.10': other.toFixed(1), ratio: (mine / other).toFixed(2) };
  });
  console.table(rows);
}
