import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { quantile } from './samples.ts';

/** Yields every side once per round. The order reverses each round, so that drift and going first favor nobody. */
export function* interleaved<T>(sides: readonly T[], rounds: number): Generator<T> {
  for (let round = 0; round < rounds; round++) yield* round % 2 === 0 ? sides : sides.toReversed();
}

export function countOption(options: ReadonlyMap<string, string>, name: string, fallback: number): number {
  const count = Number(options.get(name) ?? fallback);
  if (!Number.isInteger(count) || count < 1) throw new Error(`${name} must be a positive integer`);
  return count;
}

/** Keeps the main thread on one CPU until disposed. Child processes would inherit that, so start them first. */
export function pinClient(): Disposable {
  const allowed = /^Cpus_allowed_list:\s*(\S+)/m.exec(readFileSync('/proc/self/status', 'utf8'))?.[1] ?? '0';
  const pin = (cpus: string): void => void execFileSync('taskset', ['-pc', cpus, String(process.pid)]);
  pin(allowed.split(/\D/).at(-1) ?? '0');
  return { [Symbol.dispose]: () => pin(allowed) };
}

/** Starts measuring this process. The returned function gives its CPU time since then, in percent of one core. */
export function watchClientLoad(): () => number {
  const [start, before] = [performance.now(), process.cpuUsage()];
  return () => {
    const { user, system } = process.cpuUsage(before);
    return (user + system) / 10 / (performance.now() - start);
  };
}

interface Side {
  readonly name: string;
}

interface Entry {
  readonly row: string;
  readonly side: Side;
  readonly value: number;
  readonly clientLoad: number | undefined;
}

const format = (value: number): string => (value >= 100 ? value.toFixed(0) : value.toPrecision(3));

/** Samples of two systems, one per row and round. */
export class Results {
  readonly #sides: readonly Side[];
  readonly #entries: Entry[] = [];

  constructor(sides: readonly Side[]) {
    this.#sides = sides;
  }

  add(side: Side, row: string, value: number, clientLoad?: number): void {
    this.#entries.push({ row, side, value, clientLoad });
  }

  /** Prints medians and their ratio. The quartiles are of the ratios within each round: if they include 1, the difference may be noise. */
  print(): void {
    const rows = [...Map.groupBy(this.#entries, ({ row }) => row)].map(([row, all]) => [row, ...this.#cells(all)]);
    const lines = [['median', ...this.#sides.map(({ name }) => name), 'ratio', 'quartiles', 'client CPU'], ...rows];
    const width = (column: number): number => Math.max(...lines.map((line) => line[column]?.length ?? 0));
    for (const line of lines)
      console.log(line.map((cell, at) => (at === 0 ? cell.padEnd(width(at)) : cell.padStart(width(at) + 3))).join(''));
  }

  #cells(entries: readonly Entry[]): string[] {
    const series = (field: 'value' | 'clientLoad'): number[][] =>
      this.#sides.map((side) => entries.flatMap((entry) => (entry.side === side ? (entry[field] ?? []) : [])));
    const [own = [], peer = []] = series('value');
    const [ownMedian, peerMedian] = [quantile(own, 0.5), quantile(peer, 0.5)];
    if (this.#sides.length === 1) return [format(ownMedian)];
    const ratios = own.map((value, round) => value / (peer[round] ?? Number.NaN));
    const loads = series('clientLoad').filter(({ length }) => length > 0);
    return [
      format(ownMedian),
      format(peerMedian),
      (ownMedian / peerMedian).toFixed(2),
      ratios.length > 1 ? [0.25, 0.75].map((share) => quantile(ratios, share).toFixed(2)).join('-') : '',
      loads.map((load) => `${quantile(load, 0.5).toFixed(0)}%`).join(' / '),
    ];
  }
}
