import * as z from 'zod';
import { AppError } from '../proto/rpc/index.ts';
import { lookUp } from './dns/index.ts';
import type { Exchange, Handler, Route } from './engine-api/index.ts';
import { listenersIn, probe, type HostNetwork } from './network/index.ts';

/** What this host sees of the network, and how far its containers get: `tsctl network topology`, `trace` and `check` put together what the hosts answer. */

const port = z.int().min(0).max(65535);
const watchEnd = z.object({ port });
const probeRequest = z.object({
  container: z.string(),
  /** Each is tried for itself, all at once. */
  targets: z.array(z.object({ address: z.string(), port })).max(1000),
});

export function networkRoutes(network: HostNetwork): Route<Handler>[] {
  return [
    {
      method: 'GET',
      pattern: '/tallship/network',
      handler: async (exchange) => exchange.send(200, await network.observe()),
    },
    { method: 'POST', pattern: '/tallship/network/watch', handler: (exchange) => watch(network, exchange) },
    {
      method: 'POST',
      pattern: '/tallship/network/probe',
      handler: async (exchange) => {
        const { container, targets } = await exchange.json(probeRequest);
        const namespace = namespaceOf(network, container);
        exchange.send(200, await Promise.all(targets.map((target) => probe({ namespace, ...target }))));
      },
    },
    {
      method: 'GET',
      pattern: '/tallship/network/names/{name}',
      handler: async (exchange) =>
        exchange.send(200, await lookUp(namespaceOf(network, exchange.text('container')), exchange.parameter('name'))),
    },
    {
      method: 'GET',
      pattern: '/tallship/network/listeners/{id}',
      handler: (exchange) => exchange.send(200, listenersIn(namespaceOf(network, exchange.parameter('id')))),
    },
  ];
}

function namespaceOf(network: HostNetwork, containerId: string): string {
  const path = network.sandbox(containerId)?.namespacePath ?? '';
  if (path !== '') return path;
  throw new AppError('notFound', `container ${containerId} has no network namespace of its own on this host`);
}

/** Watches until the request's body has come, which says which connection mattered. The client may send packets once the answer begins. */
async function watch(network: HostNetwork, exchange: Exchange): Promise<void> {
  using watch = network.watch({
    flow: { from: exchange.text('from'), to: exchange.text('to') },
    containers: exchange.query.getAll('container').map((id) => ({ id, namespace: namespaceOf(network, id) })),
    network: exchange.text('network'),
  });
  const output = exchange.stream('application/json');
  output.write('\n');
  const { port } = await exchange.json(watchEnd);
  output.end(JSON.stringify(await watch.read(port)));
}
