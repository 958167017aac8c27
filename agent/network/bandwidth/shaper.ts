import { createHash } from 'node:crypto';
import type { Bandwidth } from '../../../proto/model/network/bandwidth.ts';
import { interfaceNameBytesMax } from '../../../proto/model/network/interface-name.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import {
  Netlink,
  addFilterHooks,
  addRedirect,
  changeLink,
  createLink,
  filterDump,
  hasIpv6,
  isNamespace,
  limitEgressRate,
  removeFilterHooks,
  removeFilters,
  removeLink,
  type KernelRequest,
  type Link,
} from '../../host/index.ts';
import { attachVeth, type VethConfig } from '../containers/attach.ts';
import { ensureNamespace, readLink, readLinks, withNamespace } from '../namespaces/kernel.ts';
import type { EndpointRecord, SandboxRecord } from '../records.ts';
import { setSysctls } from '../underlay/sysctl.ts';

/*
 * Bandwidth limits. A container's bridge ports are in several namespaces and cannot share a queue, and in its own namespace it could
 * remove one. So each of its interfaces passes through a namespace of its own, the shaper:
 *
 *   container        shaper                                  host or overlay
 *   eth0 ---veth---  eth0-inner  --> outbound -->  eth0-outer  ---veth--- bridge port
 *                                <-- inbound  <--
 *
 * `inbound` and `outbound` are IFB devices with a token bucket, which all interfaces share. An unlimited direction has none.
 */

export const shaperOf = (namespace: string): string => `${namespace}.shaper`;

/** Names a veth end in the shaper after the container's interface, or after a hash of its name if that leaves no room for the suffix. */
function endName(device: string, suffix: string): string {
  const room = interfaceNameBytesMax - suffix.length;
  return (device.length <= room ? device : createHash('sha256').update(device).digest('hex').slice(0, room)) + suffix;
}

const innerOf = (device: string): string => endName(device, '-inner');
const outerOf = (device: string): string => endName(device, '-outer');

/** For each direction: its IFB device, its field of `Bandwidth`, and the veth end in the shaper that transmits its packets. */
const directions = [
  { queue: 'inbound', limit: 'inboundBitsPerSecond', endOf: innerOf },
  { queue: 'outbound', limit: 'outboundBitsPerSecond', endOf: outerOf },
] as const;

/**
 * The MTU of the interfaces in the shaper, the namespace that enforces a container's bandwidth limits. It is the largest that a veth
 * accepts, so that only the MTUs of the container and the bridge port count.
 */
const shaperMtu = 65_535;
/**
 * The minimum size of a token bucket. At 1 Mbit/s, a larger bucket misleads BBR about the rate, and the resulting losses cost over a tenth
 * of the throughput.
 */
const bucketBytesMin = 10_000;

/**
 * Creates the container's shaper namespace if there is none, and sets its bandwidth limits. Throws `unsupported`, with the module's name,
 * if the kernel lacks a module.
 */
export async function applyLimits({ path, endpoints }: SandboxRecord, bandwidth: Bandwidth): Promise<void> {
  ensureNamespace(shaperOf(path));
  using shaper = Netlink.open(shaperOf(path));
  // Disable IPv6 in the namespace that enforces the limits, because its interfaces would otherwise announce link-local addresses.
  if (hasIpv6()) setSysctls(shaperOf(path), { 'net.ipv6.conf.default.disable_ipv6': '1' });
  for (const { queue } of directions.filter(({ limit }) => bandwidth[limit]))
    await applyOrExplain(shaper, createLink({ name: queue, kind: { kind: 'ifb' }, up: true }), 'ifb');
  await setRates(shaper, path, bandwidth);
  await probeFilters(shaper);
  const links = await readLinks(shaper);
  for (const { endpoint } of endpoints)
    if (isWired(links, endpoint.device)) await selectQueues(shaper, endpoint.device, bandwidth);
  const unused = directions.filter(({ limit }) => !bandwidth[limit]);
  await shaper.applyAll(
    unused.map(({ queue }) => removeLink(queue)),
    ['ENODEV'],
  );
}

/** Sets the rate of each limited direction. Each token bucket holds at least two of the container's largest packets. */
async function setRates(shaper: Netlink, namespace: string, bandwidth: Bandwidth): Promise<void> {
  using inside = Netlink.open(namespace);
  const veths = (await readLinks(inside)).filter(({ kind }) => kind === 'veth');
  const bucket = { bucketBytesMin: Math.max(bucketBytesMin, ...veths.map(({ mtu }) => 2 * mtu)) };
  for (const { queue, limit } of directions) {
    const bytesPerSecond = Math.round((bandwidth[limit] ?? 0) / 8);
    if (bytesPerSecond === 0) continue;
    const { index } = await readLink(shaper, queue);
    await applyOrExplain(shaper, limitEgressRate(index, bytesPerSecond, `${queue} traffic`, bucket), 'sch_tbf');
  }
}

/**
 * Checks that the kernel supports the tc filters, by adding one to the shaper's unused loopback interface. A missing module is then found
 * before a running container's interfaces are changed.
 */
async function probeFilters(shaper: Netlink): Promise<void> {
  const { index } = await readLink(shaper, 'lo');
  if (await hasEgressFilter(shaper, index)) return;
  await applyOrExplain(shaper, addFilterHooks(index), 'sch_ingress');
  await applyOrExplain(shaper, addRedirect({ index, hook: 'egress' }, index), 'cls_u32 or act_mirred');
}

async function hasEgressFilter(shaper: Netlink, index: number): Promise<boolean> {
  const { type, body } = filterDump({ index, hook: 'egress' });
  return (await shaper.dump(type, body)).length > 0;
}

/**
 * Applies a request, and throws `unsupported` if the kernel lacks `module`. The kernel loads modules on demand, and reports a missing one
 * as an unknown kind of link, qdisc, filter or action.
 */
export async function applyOrExplain(netlink: Netlink, request: KernelRequest, module: string): Promise<void> {
  const [error] = await netlink.apply([request]);
  if (error === undefined || error.errno === 'EEXIST') return;
  if (!['ENOENT', 'ENOTSUP', 'EOPNOTSUPP'].includes(error.errno)) throw error;
  throw new AppError('unsupported', `cannot limit bandwidth: this host's kernel lacks the module ${module}`, error);
}

/** Sends an interface's packets through the queues of the limited directions only. */
async function selectQueues(shaper: Netlink, device: string, bandwidth: Bandwidth): Promise<void> {
  for (const { queue, limit, endOf } of directions) {
    const hook = { index: (await readLink(shaper, endOf(device))).index, hook: 'egress' } as const;
    const isQueued = await hasEgressFilter(shaper, hook.index);
    if (isQueued === Boolean(bandwidth[limit])) continue;
    await shaper.applyAll([isQueued ? removeFilters(hook) : addRedirect(hook, (await readLink(shaper, queue)).index)]);
  }
}

/**
 * Like `attachVeth`, but connects the container through its shaper, the namespace that enforces its bandwidth limits. If the container
 * already has the interface, it keeps its addresses, routes and connections: the old bridge port moves into the shaper, and a new bridge
 * port replaces it.
 */
export async function attachShaped(netlink: Netlink, config: VethConfig, bandwidth: Bandwidth): Promise<void> {
  const { namespace, device, port, mac, mtu } = config;
  const [path, inner, outer] = [shaperOf(namespace), innerOf(device), outerOf(device)];
  using shaper = Netlink.open(path);
  using inside = Netlink.open(namespace);
  const has = async (socket: Netlink, name: string): Promise<boolean> =>
    (await readLinks(socket)).some((link) => link.name === name);
  await shaper.applyAll([removeLink(outer)], ['ENODEV']);
  if (!(await has(inside, device))) {
    await shaper.applyAll([removeLink(inner)], ['ENODEV']);
    await withNamespace(namespace, (descriptor) => {
      const peer = { name: device, mac, mtu, namespace: descriptor };
      return shaper.applyAll([createLink({ name: inner, kind: { kind: 'veth', peer } })]);
    });
  } else if (!(await has(shaper, inner))) {
    const { index } = await readLink(netlink, port);
    await withNamespace(path, (descriptor) =>
      netlink.applyAll([changeLink(index, { namespace: descriptor, name: inner }, port)]),
    );
  }
  await attachVeth(netlink, { ...config, namespace: path, device: outer });
  const [{ index: innerIndex }, { index: outerIndex }] = [await readLink(shaper, inner), await readLink(shaper, outer)];
  // Remove the inner end's filters, which may redirect to an earlier outer end. If the qdisc is missing, kernels return either ENOENT or
  // EINVAL.
  await shaper.applyAll([removeFilterHooks(innerIndex)], ['ENOENT', 'EINVAL']);
  await shaper.applyAll([
    addFilterHooks(innerIndex),
    addFilterHooks(outerIndex),
    addRedirect({ index: innerIndex, hook: 'ingress' }, outerIndex),
    addRedirect({ index: outerIndex, hook: 'ingress' }, innerIndex),
  ]);
  await setRates(shaper, namespace, bandwidth);
  await selectQueues(shaper, device, bandwidth);
  // Bring the links up last, so that no packet passes before the limit applies and an interrupted run can be recognized.
  await shaper.applyAll([
    changeLink(innerIndex, { up: true, mtu: shaperMtu }, inner),
    changeLink(outerIndex, { up: true, mtu: shaperMtu }, outer),
  ]);
}

function isWired(links: readonly Link[], device: string): boolean {
  return [innerOf(device), outerOf(device)].every((end) => links.some(({ name, up }) => name === end && up));
}

/**
 * Lists those endpoints of a bandwidth-limited container that do not yet pass through its shaper, the namespace that enforces the limits.
 */
export async function unshapedEndpoints({ path, endpoints }: SandboxRecord): Promise<EndpointRecord[]> {
  using shaper = Netlink.open(shaperOf(path));
  const links = await readLinks(shaper);
  return endpoints.filter(({ endpoint }) => !isWired(links, endpoint.device));
}

/**
 * Removes an endpoint's veth pair between the container and its shaper, the namespace that enforces its bandwidth limits. Deleting the
 * bridge port does not remove that pair.
 */
export async function detachShaped(path: string, device: string): Promise<void> {
  if (!isNamespace(shaperOf(path))) return;
  using shaper = Netlink.open(shaperOf(path));
  await shaper.applyAll([removeLink(innerOf(device))], ['ENODEV']);
}
