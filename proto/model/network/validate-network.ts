import type { NetworkSpec } from '../../gen/tallship/v1/NetworkSpec.ts';
import type { Subnet } from '../../gen/tallship/v1/Subnet.ts';
import { bitsOf, containsAddress, formatAddress, overlaps, parseAddress, parseCidr, type Cidr } from './cidr.ts';
import { problemsOfEncryptedOption } from './encryption.ts';
import { problemsOfLayoutOption } from './layout.ts';
import { problemsOfLabels, problemsOfName } from '../validate-name.ts';

/** Drivers that a cluster network may have. `host` and `none` exist once and are made with the cluster. */
const drivers = ['overlay', 'macvlan', 'bridge'] as const;
/** The fewest host bits that a subnet may have. Two bits leave room for a gateway and one container. */
const hostBitsMin = 2;

/** Everything that is wrong with a network's spec by itself. */
export function problemsOfNetwork(spec: NetworkSpec): string[] {
  return [
    ...problemsOfName('network', spec.name),
    ...problemsOfLabels(spec.labels),
    ...problemsOfDriver(spec),
    ...problemsOfEncryptedOption(spec),
    ...problemsOfLayoutOption(spec),
    ...spec.subnets.flatMap(problemsOfSubnet),
    ...ownOverlaps(spec.subnets),
  ];
}

function problemsOfDriver({ name, driver, driverOptions }: NetworkSpec): string[] {
  if (driver === 'host' || driver === 'none') {
    return [`only one ${driver} network is allowed: use the predefined network ${driver}`];
  }
  if (!drivers.some((known) => known === driver)) {
    return [`network ${name} has unsupported driver "${driver}"; use one of ${drivers.join(', ')}`];
  }
  if (driver === 'macvlan' && (driverOptions['parent'] ?? '') === '') {
    return [
      `macvlan network ${name} needs a parent interface: set a driver option such as parent=eth0 (in a Compose file, \`driver_opts: { parent: eth0 }\`)`,
    ];
  }
  return [];
}

function problemsOfSubnet({ cidr: text, gateway, range }: Subnet): string[] {
  const cidr = parseCidr(text);
  if (cidr === undefined) return [`"${text}" is not a valid subnet${hint(text)}`];
  if (bitsOf(cidr.family) - cidr.prefix < hostBitsMin) return [`subnet ${text} has no room for containers`];
  const problems: string[] = [];
  const address = parseAddress(gateway);
  if (gateway !== '' && (address === undefined || !containsAddress(cidr, address))) {
    problems.push(`gateway "${gateway}" is not in subnet ${text}`);
  }
  const part = parseCidr(range);
  if (range !== '' && (part === undefined || part.prefix < cidr.prefix || !overlaps(part, cidr))) {
    problems.push(`range "${range}" is not within subnet ${text}`);
  }
  return problems;
}

/**
 * The end of the error message for an invalid subnet. Users often write the gateway's address with a prefix length, so this suggests the
 * subnet that they meant.
 */
function hint(text: string): string {
  const [host = '', length = ''] = text.split('/');
  const address = parseAddress(host);
  const prefix = Number(length);
  if (address === undefined || length === '' || !(prefix <= bitsOf(address.family))) return ' of the form 10.1.0.0/24';
  const bits = BigInt(bitsOf(address.family) - prefix);
  const base = formatAddress({ family: address.family, value: (address.value >> bits) << bits });
  return `: its first address is ${base}, so write ${base}/${length}`;
}

function ownOverlaps(subnets: readonly Subnet[]): string[] {
  return subnets.flatMap((subnet, at) =>
    subnets
      .slice(0, at)
      .filter((other) => subnetsOverlap(subnet.cidr, other.cidr))
      .map((other) => `subnets ${other.cidr} and ${subnet.cidr} overlap`),
  );
}

/** Whether two subnets in CIDR notation overlap. Returns false if either is invalid. */
export function subnetsOverlap(a: string, b: string): boolean {
  const [left, right]: (Cidr | undefined)[] = [parseCidr(a), parseCidr(b)];
  return left !== undefined && right !== undefined && overlaps(left, right);
}
