import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { createNameServers } from '../../agent/dns/index.ts';
import { openNetwork } from '../../agent/network/index.ts';
import {
  containerOf,
  endpointOf,
  nodeOf,
  overlay,
  range,
  serviceOf,
  stateOf,
} from '../../agent/network/testing/large-cluster.ts';
import { systemClock } from '../../proto/base/index.ts';

/** `network-scale-host.ts DIRECTORY NODES SERVICES CHANGES`, in an empty network namespace: prints CPU milliseconds per change. */

const [directory = '', ...sizes] = process.argv.slice(2);
const [nodeCount = 0, serviceCount = 0, changes = 0] = sizes.map(Number);
const endpointCount = nodeCount * 30;

/** Includes the kernel's work and child processes, which /proc counts in ticks of 10 ms. */
function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  const children = readFileSync('/proc/self/stat', 'utf8').split(' ').slice(15, 17);
  return (user + system) / 1000 + children.reduce((sum, ticks) => sum + Number(ticks) * 10, 0);
}

async function measure(count: number, change: (number: number) => Promise<void>): Promise<number> {
  const start = cpuMs();
  for (const number of range(count)) await change(number);
  // Deferred work counts too.
  await sleep(1200);
  return (cpuMs() - start) / count;
}

const network = await openNetwork({
  stateDirectory: `${directory}/state`,
  runDirectory: `${directory}/run`,
  nameServers: createNameServers(undefined, systemClock),
  clock: systemClock,
  log: { warn: (details, message) => console.error(message, details) },
});
try {
  const endpoints = range(endpointCount + changes * 10).map((number) =>
    endpointOf(number, { node: 2 + (number % (nodeCount - 1)), service: 1 + (number % serviceCount) }),
  );
  const nodes = range(nodeCount + changes).map((number) => nodeOf(number));
  await network.joinCluster('n1');
  await network.applyNodes(nodes.slice(0, 1));
  await network.applyNetwork(overlay, stateOf({}));
  await network.setUp(containerOf(endpointOf(65_000, { node: 1, service: 1 })));
  // The new interfaces trigger comparisons, which are not what is measured.
  await sleep(3000);
  await network.applyNodes(nodes.slice(0, nodeCount));
  const add = (from: number, to: number): Promise<void> =>
    network.applyNetwork(overlay, stateOf({ incremental: true, endpoints: endpoints.slice(from, to) }));
  await network.applyNetwork(overlay, stateOf({ incremental: true, services: range(serviceCount).map(serviceOf) }));
  await measure(endpointCount / 500, (number) => add((number - 1) * 500, number * 500));
  const endpoint = await measure(changes * 10, (number) => add(endpointCount + number - 1, endpointCount + number));
  const node = await measure(changes, (number) => network.applyNodes(nodes.slice(0, nodeCount + number)));
  console.log(JSON.stringify({ endpoint, node }));
} finally {
  await network.destroy();
}
