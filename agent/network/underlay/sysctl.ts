import { existsSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { AppError } from '../../../proto/rpc/error.ts';
import { inNamespace } from '../../host/index.ts';
import { families, type Family } from '../ip.ts';

/** The directory of the network sysctls. It shows the settings of whichever network namespace the reader is in. */
const netDirectory = '/proc/sys/net';

/** Converts a sysctl name such as `net.ipv4.ip_forward` to its path under /proc/sys. */
function fileOf(name: string): string {
  return `/proc/sys/${name.split('.').join('/').replaceAll('//', '/')}`;
}

/** Sets `net.*` sysctls in a namespace. Throws `invalid` with the kernel's error if one is rejected. */
export function setSysctls(namespace: string, settings: Readonly<Record<string, string>>): void {
  inNamespace(namespace, () => {
    for (const [name, value] of Object.entries(settings)) writeSetting(name, value);
  });
}

function writeSetting(name: string, value: string): void {
  if (!/^net\.[\w./:-]+$/.test(name) || name.includes('..'))
    throw new AppError('invalid', `sysctl ${name} is not a net.* setting`);
  try {
    writeFileSync(fileOf(name), value);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new AppError('invalid', `cannot set sysctl ${name} to "${value}": ${reason}`, error);
  }
}

/**
 * The neighbour table limits that Docker uses for overlay networks. The highest is written first, so that the three thresholds always stay
 * in order.
 */
const neighbourLimits = { gc_thresh3: 65_536, gc_thresh2: 49_152, gc_thresh1: 8192 };

/**
 * Raises the limits of the neighbour tables, and never lowers one. All network namespaces share one table per family, and a few dozen
 * containers fill the default of 1,024 entries. Only the machine's initial network namespace has these sysctls, so an agent in a container
 * changes nothing.
 */
export function raiseNeighbourLimits(): void {
  for (const family of families)
    for (const [name, limit] of Object.entries(neighbourLimits)) {
      const path = `${netDirectory}/${family}/neigh/default/${name}`;
      if (existsSync(path) && Number(readFileSync(path, 'utf8')) < limit) writeFileSync(path, `${limit}`);
    }
}

const forwardingFiles = { ipv4: `${netDirectory}/ipv4/ip_forward`, ipv6: `${netDirectory}/ipv6/conf/all/forwarding` };

/** Whether IP forwarding is off for an address family. False if the kernel does not support the family. */
export function isForwardingDisabled(family: Family): boolean {
  return existsSync(forwardingFiles[family]) && readFileSync(forwardingFiles[family], 'utf8').trim() === '0';
}

export function enableForwarding(family: Family): void {
  // Set accept_ra to 2 before enabling IPv6 forwarding. The kernel would otherwise ignore router advertisements, and the host would lose
  // its default route.
  for (const device of family === 'ipv6' ? readdirSync(`${netDirectory}/ipv6/conf`) : []) {
    const setting = `${netDirectory}/ipv6/conf/${device}/accept_ra`;
    if (existsSync(setting) && readFileSync(setting, 'utf8').trim() === '1') writeFileSync(setting, '2');
  }
  writeFileSync(forwardingFiles[family], '1');
}

/**
 * Sets the sysctls of a gateway interface. They allow DNAT from 127.0.0.1, and asymmetric routes, because clients of published ports keep
 * their addresses. They also ignore router advertisements from containers, and enable IPv6 even if the operator has disabled it for the
 * host.
 */
export function tuneGatewayBridge(device: string): void {
  const settings = { ipv4: { route_localnet: 1, rp_filter: 2 }, ipv6: { accept_ra: 0, disable_ipv6: 0 } };
  for (const [family, values] of Object.entries(settings)) {
    const directory = `${netDirectory}/${family}/conf/${device}`;
    if (existsSync(directory))
      for (const [name, value] of Object.entries(values)) writeIfOther(`${directory}/${name}`, `${value}`);
  }
}

/**
 * Makes a namespace a router. Call it before its interfaces are created: without duplicate address detection, their link-local addresses
 * work at once, and the kernel needs those to forward IPv6.
 */
export function tuneRouter(namespace: string): void {
  const settings = {
    'ipv4/ip_forward': 1,
    // A router has no sockets, so looking one up for each packet is wasted.
    'ipv4/ip_early_demux': 0,
    'ipv4/conf/all/rp_filter': 0,
    'ipv4/conf/default/rp_filter': 0,
    'ipv6/conf/all/forwarding': 1,
    'ipv6/conf/default/accept_dad': 0,
    'ipv6/conf/default/disable_ipv6': 0,
    // A multicast ping reaches the gateways of all hosts, whose replies would take the tunnel.
    'ipv6/icmp/echo_ignore_multicast': 1,
  };
  inNamespace(namespace, () => {
    for (const [name, value] of Object.entries(settings))
      if (existsSync(`${netDirectory}/${name}`)) writeIfOther(`${netDirectory}/${name}`, `${value}`);
  });
}

function writeIfOther(path: string, value: string): void {
  if (readFileSync(path, 'utf8').trim() !== value) writeFileSync(path, value);
}

/** Turns off bridge-nf-call-* in a namespace. Its firewall is empty, so bridged frames need not pass through it. */
export function skipBridgeFirewall(namespace: string): void {
  inNamespace(namespace, () => {
    for (const name of ['bridge-nf-call-iptables', 'bridge-nf-call-ip6tables', 'bridge-nf-call-arptables']) {
      const path = `${netDirectory}/bridge/${name}`;
      if (existsSync(path)) writeIfOther(path, '0');
    }
  });
}

/** Whether bridged frames pass the host's iptables. Other programs may change this. */
export function bridgeCallsIptables(): boolean {
  const path = `${netDirectory}/bridge/bridge-nf-call-iptables`;
  return existsSync(path) && readFileSync(path, 'utf8').trim() === '1';
}
