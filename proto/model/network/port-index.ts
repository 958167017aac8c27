import { countOf, sliceOf, type PortRange } from './port-range.ts';

/** PURE. Finds where ranges of published ports overlap, without looking at each port or at each pair of ranges. */

type Side = 'publishedPort' | 'targetPort';

/** Whether an indexed range counts for a part of another range that lies within it. */
type Matches<T, Part> = (indexed: T, part: Part) => boolean;

const blockPorts = 256;

/** The names of the blocks of port numbers that a range touches. Ranges that overlap have a block in common. */
export function blocksOf(range: PortRange, side: Side = 'publishedPort'): string[] {
  const first = Math.floor(range[side] / blockPorts);
  const length = Math.floor((range[side] + countOf(range) - 1) / blockPorts) - first + 1;
  return Array.from({ length }, (_, at) => `${range.protocol} ${side} ${first + at}`);
}

/** A range is identified by its ports on the host. A dynamic port has none yet, and stands for every port with its target. */
const sideOf = ({ publishedPort }: PortRange): Side => (publishedPort === 0 ? 'targetPort' : 'publishedPort');

export class PortIndex<T extends PortRange> {
  readonly #blocks = new Map<string, Set<T>>();

  constructor(ranges: readonly T[] = []) {
    for (const range of ranges) this.add(range);
  }

  add(range: T): void {
    for (const block of blocksOf(range, sideOf(range)))
      this.#blocks.set(block, (this.#blocks.get(block) ?? new Set<T>()).add(range));
  }

  delete(range: T): void {
    for (const block of blocksOf(range, sideOf(range))) {
      const ranges = this.#blocks.get(block);
      ranges?.delete(range);
      if (ranges?.size === 0) this.#blocks.delete(block);
    }
  }

  overlapping(range: PortRange): T[] {
    const found = new Set<T>();
    for (const side of ['publishedPort', 'targetPort'] as const) {
      for (const block of blocksOf(range, side)) {
        for (const other of this.#blocks.get(block) ?? []) {
          const offset = other[side] - range[side];
          if (offset < countOf(range) && offset + countOf(other) > 0) found.add(other);
        }
      }
    }
    return [...found];
  }

  /** Cuts ranges into parts that each lie wholly inside or wholly outside every indexed range. */
  cut<Part extends PortRange>(ranges: readonly Part[]): Part[] {
    return ranges.flatMap((range) => {
      const count = countOf(range);
      if (count === 1) return range;
      const edges = this.overlapping(range).flatMap((other) => {
        const offset = other[sideOf(other)] - range[sideOf(other)];
        return [offset, offset + countOf(other)].filter((edge) => edge > 0 && edge < count);
      });
      const starts = [...new Set([0, ...edges])].sort((a, b) => a - b);
      return starts.map((start, at) => sliceOf(range, start, (starts[at + 1] ?? count) - start));
    });
  }

  /** The parts of the ranges that lie within an indexed range. */
  inside<Part extends PortRange>(ranges: readonly Part[], matches: Matches<T, Part> = () => true): Part[] {
    return this.cut(ranges).filter((part) => this.overlapping(part).some((other) => matches(other, part)));
  }

  /** The parts of the ranges that `inside` leaves out. */
  outside<Part extends PortRange>(ranges: readonly Part[], matches: Matches<T, Part> = () => true): Part[] {
    return this.cut(ranges).filter((part) => !this.overlapping(part).some((other) => matches(other, part)));
  }
}

/** Cuts `own` so that the ports that it shares with `other` form the same entries as they do in `cutAlike(other, own)`. */
export function cutAlike<T extends PortRange>(own: readonly T[], other: readonly T[]): T[] {
  return new PortIndex([...own, ...other]).cut(own);
}
