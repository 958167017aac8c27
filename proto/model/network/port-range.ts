/**
 * PURE. Ranges of published ports. A single port is a range of one. `mergePorts` and `expandPorts` are each other's inverse, and the codec
 * applies them, so a list of ports is always merged in memory, whichever release or client wrote it.
 */

export interface PortRange {
  readonly protocol: string;
  /** The first port on the host. It is 0 for a dynamic port, whose number is chosen later, and which is never part of a longer range. */
  readonly publishedPort: number;
  /** The first port in the container. */
  readonly targetPort: number;
  /** The number of ports; absent for one. */
  readonly count?: number;
  readonly hostIp?: string;
  readonly mode?: string;
  readonly name?: string;
}

export const portMax = 65_535;

export const countOf = ({ count = 1 }: Pick<PortRange, 'count'>): number => count;

export function publishes(range: PortRange, port: number): boolean {
  return range.publishedPort <= port && port < range.publishedPort + countOf(range);
}

export function hasTarget(range: PortRange, port: number): boolean {
  return range.targetPort <= port && port < range.targetPort + countOf(range);
}

/** The part of a range that has `count` ports, and starts `offset` ports after the range's first. */
export function sliceOf<T extends PortRange>(range: T, offset: number, count = 1): T {
  const { count: _whole, ...first } = range;
  const [publishedPort, targetPort] = [range.publishedPort + offset, range.targetPort + offset];
  return { ...first, publishedPort, targetPort, ...(count > 1 && { count }) } as T;
}

/** The single ports of the ranges that are published on the host's port `port`. */
export function portsAt<T extends PortRange>(ranges: readonly T[], port: number): T[] {
  return ranges.flatMap((range) => (publishes(range, port) ? sliceOf(range, port - range.publishedPort) : []));
}

/** The single ports of the ranges that lead to the container's port `port`. */
export function portsTo<T extends PortRange>(ranges: readonly T[], port: number): T[] {
  return ranges.flatMap((range) => (hasTarget(range, port) ? sliceOf(range, port - range.targetPort) : []));
}

export function fixedPorts<T extends PortRange>(ranges: readonly T[]): T[] {
  return ranges.filter(({ publishedPort }) => publishedPort !== 0);
}

/** The numbers of a range's ports on the host or in the container, at most `countMax` of them. */
export function numbersOf(range: PortRange, side: 'publishedPort' | 'targetPort', countMax = Infinity): number[] {
  return Array.from({ length: Math.min(countOf(range), countMax) }, (_, offset) => range[side] + offset);
}

/** A range's ports on the host or in the container, as `80` or `80-89`. */
export function formatPorts(range: PortRange, side: 'publishedPort' | 'targetPort'): string {
  return countOf(range) === 1 ? String(range[side]) : `${range[side]}-${range[side] + countOf(range) - 1}`;
}

/** The distance from a range's ports in the container to those on the host. */
export const shiftOf = ({ publishedPort, targetPort }: PortRange): number => publishedPort - targetPort;

/** Whether two ranges would be equal if they started at the same port and had the same length. */
export function isSameMapping(a: PortRange, b: PortRange): boolean {
  const isSameKind = a.protocol === b.protocol && a.mode === b.mode && a.name === b.name;
  return isSameKind && a.hostIp === b.hostIp && shiftOf(a) === shiftOf(b);
}

export function expandPorts<T extends PortRange>(ranges: readonly T[]): readonly T[] {
  if (ranges.every(({ count }) => count === undefined)) return ranges;
  const ports: T[] = [];
  for (const range of ranges) {
    const first = sliceOf(range, 0);
    ports.push(first);
    for (let offset = 1; offset < countOf(range); offset++)
      ports.push({ ...first, publishedPort: first.publishedPort + offset, targetPort: first.targetPort + offset });
  }
  return ports;
}

/** Joins each entry to the one before it if it continues that range. The order of the ports stays as it is. */
export function mergePorts<T extends PortRange>(ranges: readonly T[]): T[] {
  const runs: { readonly first: T; count: number }[] = [];
  for (const range of ranges) {
    const run = runs.at(-1);
    const isNext = run !== undefined && range.publishedPort === run.first.publishedPort + run.count;
    if (isNext && isValid(run.first) && isValid(range) && isSameMapping(run.first, range)) run.count += countOf(range);
    else runs.push({ first: range, count: countOf(range) });
  }
  return runs.map(({ first, count }) => (count === countOf(first) ? first : sliceOf(first, 0, count)));
}

/** Like `mergePorts`, for a list whose order does not matter. */
export function compactPorts<T extends PortRange>(ranges: readonly T[]): T[] {
  const groups = Map.groupBy(ranges, (range) => `${range.protocol} ${range.hostIp} ${shiftOf(range)}`);
  return [...groups.values()].flatMap((group) => mergePorts(group.sort((a, b) => a.publishedPort - b.publishedPort)));
}

function isValid({ publishedPort, targetPort }: PortRange): boolean {
  return Math.min(publishedPort, targetPort) >= 1 && Math.max(publishedPort, targetPort) <= portMax;
}
