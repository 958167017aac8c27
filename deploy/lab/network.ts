import { renderFaults } from './faults.ts';
import type { Fault } from './faults.ts';
import { initOf } from './init.ts';
import type { Lab } from './lab-state.ts';
import { hostNames, hostNumber, planHost, planRouter, routerName } from './plan.ts';
import type { HostPlan } from './plan.ts';
import { run, runResult } from './run.ts';

/** Runs a batch of `ip` commands in the network namespace of the process `init`. */
async function ipBatch(init: number, lines: readonly string[]): Promise<void> {
  await run('nsenter', ['-t', `${init}`, '--net', 'ip', '-batch', '-'], { input: `${lines.join('\n')}\n` });
}

/**
 * Connects a host that has just booted to the router with a veth pair, and assigns its addresses. For the router itself, creates its two
 * bridges.
 */
export async function attachHost(lab: Lab, host: string, init: number): Promise<void> {
  if (host === routerName) return setUpRouter(init);
  const router = await initOf(lab, routerName);
  if (router === undefined) throw new Error('the router is off: "lab up" starts it');
  const plan = planHost(hostNumber(host));
  await setKernel(init, [['net/ipv6/conf/default/accept_dad', '0']]);
  await ipBatch(
    router,
    plan.interfaces.flatMap((nic) => [
      `link add ${nic.port} type veth peer name ${nic.device} netns ${init}`,
      `link set ${nic.port} master ${nic.bridge} up`,
    ]),
  );
  await ipBatch(init, ['link set lo up', ...addressLines(plan)]);
}

async function setUpRouter(init: number): Promise<void> {
  const plan = planRouter();
  await setKernel(init, [
    ['net/ipv4/ip_forward', '1'],
    ['net/ipv6/conf/all/forwarding', '1'],
    ['net/ipv6/conf/default/accept_dad', '0'],
  ]);
  // Give each bridge a fixed MAC address. Otherwise it takes the lowest address among its ports, so powering a host on or off can
  // invalidate the other hosts' ARP entries for their gateway.
  const bridges = plan.interfaces.map(
    (nic, index) => `link add ${nic.device} address 02:00:00:00:91:0${index + 1} type bridge mcast_snooping 0`,
  );
  await ipBatch(init, ['link set lo up', ...bridges, ...addressLines(plan)]);
  // Keep bridged frames between hosts of one subnet out of the router's iptables.
  await setKernel(init, [
    ['net/bridge/bridge-nf-call-iptables', '0'],
    ['net/bridge/bridge-nf-call-ip6tables', '0'],
  ]);
}

/**
 * Sets sysctls in one network namespace, and skips those that this kernel lacks. The lab uses this to turn off IPv6 duplicate address
 * detection, which would lose the first packets of a new host.
 */
async function setKernel(init: number, settings: readonly (readonly [string, string])[]): Promise<void> {
  const lines = settings.map(([key, value]) => `[ ! -e /proc/sys/${key} ] || echo ${value} >/proc/sys/${key}`);
  await run('nsenter', ['-t', `${init}`, '--net', 'sh', '-ec', lines.join('\n')]);
}

function addressLines(plan: HostPlan): string[] {
  return plan.interfaces.flatMap((nic) => [
    `link set ${nic.device} up`,
    `addr add ${nic.ipv4} dev ${nic.device}`,
    `addr add ${nic.ipv6} dev ${nic.device} nodad`,
    ...(nic.gatewayIpv4 === '' ? [] : [`route add default via ${nic.gatewayIpv4}`]),
    ...(nic.gatewayIpv6 === '' ? [] : [`route add default via ${nic.gatewayIpv6}`]),
  ]);
}

/** Takes a host's links down at the router, so that no further packet of the host reaches another. */
export function unplugHost(lab: Lab, host: string): Promise<void> {
  return changePorts(lab, host, (port) => ['set', port, 'down']);
}

/**
 * Deletes a host's link to the router. A network namespace can outlive its last process for a moment, and would keep the link until then.
 */
export function detachHost(lab: Lab, host: string): Promise<void> {
  return changePorts(lab, host, (port) => ['del', port]);
}

/** Runs `ip link` on each of the router's ports for a host. A host that is off has none. */
async function changePorts(lab: Lab, host: string, argumentsFor: (port: string) => string[]): Promise<void> {
  const router = host === routerName ? undefined : await initOf(lab, routerName);
  if (router === undefined) return;
  for (const nic of planHost(hostNumber(host)).interfaces) {
    await runResult('nsenter', ['-t', `${router}`, '--net', 'ip', 'link', ...argumentsFor(nic.port)]);
  }
}

/** Replaces the router's network faults with these. */
export async function applyFaults(lab: Lab, faults: readonly Fault[]): Promise<void> {
  const router = await initOf(lab, routerName);
  if (router === undefined) throw new Error('the router is off: "lab up" starts it');
  const on: string[] = [];
  for (const host of hostNames(lab.spec)) if ((await initOf(lab, host)) !== undefined) on.push(host);
  await run('nsenter', ['-t', `${router}`, '--net', 'nft', '-f', '-'], { input: renderFaults(faults, on) });
}
