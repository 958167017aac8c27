import { bad, good, type Parsed } from './parsed.ts';

/** Consecutive container ports, and the host ports that they are published on. */
export interface PortMapping {
  readonly protocol: 'tcp' | 'udp' | 'sctp';
  readonly target: number;
  /** The first host port. If it is undefined, each container port gets any free port. */
  readonly published: number | undefined;
  readonly count: number;
  /** The host address to listen on, or empty for all addresses. */
  readonly hostIp: string;
}

/** Docker's short form: `[[ip:]host:]container[/protocol]`, where both may be ranges (`8000-8009:80-89`) and IPv6 stands in brackets. */
export function parsePorts(text: string): Parsed<PortMapping> {
  const [, front = '', target = '', protocol = 'tcp'] = /^(?:(.*):)?([^:/]+)(?:\/(\w+))?$/.exec(text) ?? [];
  const { hostIp, published } = splitHost(front);
  const targets = parseRange(target);
  if (!targets.ok) return bad(`invalid port '${text}': use 8080:80 or 8080:80/udp (${targets.reason})`);
  const kind = protocol.toLowerCase();
  if (kind !== 'tcp' && kind !== 'udp' && kind !== 'sctp') return bad(`invalid protocol '${protocol}': use tcp or udp`);
  const hosts = published === '' ? undefined : parseRange(published);
  if (hosts?.ok === false) return bad(`invalid port '${text}': use 8080:80 or 8080:80/udp (${hosts.reason})`);
  return pairUp(text, targets.value, hosts?.value, { protocol: kind, hostIp });
}

function splitHost(front: string): { hostIp: string; published: string } {
  const [, bracketed, afterBracket] = /^\[([^\]]+)\](?::(.*))?$/.exec(front) ?? [];
  if (bracketed !== undefined) return { hostIp: bracketed, published: afterBracket ?? '' };
  const colon = front.lastIndexOf(':');
  if (colon >= 0) return { hostIp: front.slice(0, colon), published: front.slice(colon + 1) };
  return front.includes('.') ? { hostIp: front, published: '' } : { hostIp: '', published: front };
}

type Range = readonly [first: number, last: number];

export function pairUp(
  text: string,
  [first, last]: Range,
  host: Range | undefined,
  rest: Pick<PortMapping, 'protocol' | 'hostIp'>,
): Parsed<PortMapping> {
  const count = last - first + 1;
  if (host !== undefined && host[1] - host[0] + 1 !== count) {
    return bad(`'${text}': the port ranges have different lengths`);
  }
  return good({ ...rest, target: first, published: host?.[0], count });
}

/** Lists each container port of a mapping with its host port, which is 0 for any free port. */
export function pairsOf({ target, published, count }: PortMapping): { target: number; published: number }[] {
  return Array.from({ length: count }, (_, offset) => ({
    target: target + offset,
    published: published === undefined ? 0 : published + offset,
  }));
}

/** Parses a port or a port range, such as `80` or `80-89`. */
export function parseRange(text: string): Parsed<Range> {
  const [, from, to] = /^(\d+)(?:-(\d+))?$/.exec(text) ?? [];
  const first = Number(from);
  const last = to === undefined ? first : Number(to);
  if (from === undefined || first > 65_535 || last > 65_535 || last < first) {
    return bad(`'${text}' is not a port from 1 to 65535`);
  }
  return good([first, last]);
}
