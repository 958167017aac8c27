import { isIP } from 'node:net';
import * as z from 'zod';
import type { Clock } from '../../proto/base/index.ts';
import type { HostAudit, TcpMeasurement } from '../../proto/model/index.ts';
import type { Listening } from '../../proto/model/network/observation.ts';
import { AppError } from '../../proto/rpc/index.ts';
import { lookUp, serversBehindStub, testUpstream } from '../dns/index.ts';
import { ownContainer, type Exchange, type OwnApi } from '../engine-api/index.ts';
import type { TcpTest } from '../network/diagnostics/tcp-test.ts';
import { listenersIn, probeAll, waitsIn, withServices, type HostNetwork } from '../network/index.ts';
import { route, scoped, type AgentRoute } from './route.ts';

/** The routes behind `tsctl network topology`, `trace` and `check`, which combine the responses of all hosts. */

const port = z.int().min(0).max(65535);
const count = z.int().min(1).max(200);
const address = z.string().refine((text) => isIP(text) !== 0 && !text.includes('%'), 'must be an IP address');
const watchQuery = z.object({ token: z.coerce.number().pipe(port).optional(), peers: z.array(address).max(1000) });
const watchEnd = z.object({ port });
const probeRequest = z.object({
  /** The container to probe from, or empty to probe from the host. */
  container: z.string(),
  targets: z
    .array(
      z.object({
        address,
        port,
        token: port.optional(),
        count: count.optional(),
        samples: count.optional(),
        connections: count.optional(),
      }),
    )
    .max(1000),
});
const tcpClientQuery = z.object({
  container: z.string().default(''),
  address,
  port: z.coerce.number().pipe(port.min(1)),
  token: z.coerce.number().pipe(port.min(1)),
});
/** The query of the TCP server test: the containers to watch, and the address of each. An empty container ID stands for the host. */
const tcpServerQuery = tcpClientQuery.pick({ token: true }).extend({
  containers: z.array(z.string()).max(100),
  addresses: z.array(address).max(100),
});
const tcpEnd = z.object({ samples: count.or(z.literal(0)), sequence: z.uint32().optional() });
const pathsRequest = z.object({ nodeIds: z.array(z.string()) });
const tracersRequest = z.object({ nodeId: z.string(), encrypted: z.boolean(), token: port, count });
/** The body of an audit request. `name` is the hostname to look up on the upstream DNS servers, which are not tested if it is absent. */
const auditRequest = z.object({ container: z.string().default(''), name: z.string().max(254).optional() });

export function networkRoutes(network: HostNetwork, clock: Clock, context: OwnApi['context']): AgentRoute[] {
  return [
    route('read-only', 'GET', '/tallship/network', async (exchange) => exchange.send(200, await network.observe())),
    route('admin', 'POST', '/tallship/network/watch', (exchange) => watch(network, exchange)),
    route('admin', 'POST', '/tallship/network/probe', async (exchange) => {
      const { container, targets } = await exchange.json(probeRequest);
      const namespace = container === '' ? undefined : namespaceOf(network, container);
      exchange.send(200, await probeAll(clock, namespace, targets));
    }),
    route('admin', 'POST', '/tallship/network/tcp-client', (exchange) => tcpClient(network, exchange)),
    route('admin', 'POST', '/tallship/network/tcp-server', (exchange) => tcpServer(network, exchange)),
    route('admin', 'POST', '/tallship/network/paths', async (exchange) => {
      const { nodeIds } = await exchange.json(pathsRequest);
      exchange.send(200, await (await network.diagnostics()).testPaths(nodeIds));
    }),
    route('admin', 'POST', '/tallship/network/tracers', async (exchange) => {
      const request = await exchange.json(tracersRequest);
      await (await network.diagnostics()).sendTracers(request);
      exchange.send(200, {});
    }),
    route('admin', 'POST', '/tallship/network/audit', async (exchange) =>
      exchange.send(200, await audit(network, await exchange.json(auditRequest), clock)),
    ),
    route('admin', 'GET', '/tallship/network/names/{name}', async (exchange) =>
      exchange.send(
        200,
        await lookUp(namespaceOf(network, exchange.text('container')), exchange.parameter('name'), clock),
      ),
    ),
    scoped(
      (exchange, scope) => ownContainer(context, exchange, scope),
      route('deployer', 'GET', '/tallship/network/listeners/{id}', (exchange) => {
        const id = exchange.parameter('id');
        const listeners = listenersIn(namespaceOf(network, id));
        const listening: Listening = { listeners, lastingPorts: [...network.listenerHistory.lastingOf(id)] };
        exchange.send(200, exchange.flag('history') ? listening : listeners);
      }),
    ),
    scoped(
      (exchange, scope) => ownContainer(context, exchange, scope),
      route('read-only', 'GET', '/tallship/network/waits/{id}', async (exchange) => {
        const id = exchange.parameter('id');
        const waits = await waitsIn(namespaceOf(network, id));
        exchange.send(
          200,
          withServices(network.model, id, waits, exchange.text('services').split(',').filter(Boolean)),
        );
      }),
    ),
  ];
}

function namespaceOf(network: HostNetwork, containerId: string): string {
  const path = network.sandbox(containerId)?.namespacePath ?? '';
  if (path !== '') return path;
  throw new AppError('notFound', `container ${containerId} has no network namespace of its own on this host`);
}

async function audit(
  network: HostNetwork,
  { container, name }: z.infer<typeof auditRequest>,
  clock: Clock,
): Promise<HostAudit> {
  const diagnostics = await network.diagnostics();
  const isOfHost = container === '';
  const tests =
    name === undefined
      ? []
      : diagnostics.upstreams(container).map(async ({ container, namespace, servers }) => ({
          container,
          explicit: servers.some(({ inside }) => inside),
          servers: await Promise.all(
            [...servers, ...(isOfHost ? serversBehindStub(servers) : [])].map((server) =>
              testUpstream(namespace, server, name, clock),
            ),
          ),
        }));
  const [resolvers, problems] = await Promise.all([Promise.all(tests), diagnostics.audit(container)]);
  return {
    resolvers,
    problems: problems.map(({ text }) => text),
    destinations: problems.map(({ destination }) => destination),
  };
}

/** Runs the client side of a TCP test. It connects before the response starts, and takes its measurement when the request body arrives. */
async function tcpClient(network: HostNetwork, exchange: Exchange): Promise<void> {
  const parsed = tcpClientQuery.safeParse(Object.fromEntries(exchange.query));
  if (!parsed.success) throw new AppError('invalid', 'token and port must be port numbers, and address an IP address');
  const { container, ...target } = parsed.data;
  const namespace = container === '' ? undefined : namespaceOf(network, container);
  using test = await (await network.diagnostics()).openTcpClient({ namespace, ...target });
  await measureOnRequest(exchange, new Map([[container, test]]), test.sequence);
}

/**
 * Runs the server side of a TCP test. It watches for the connection from the start of the response. When the request body arrives, it
 * measures in the container that received the connection.
 */
async function tcpServer(network: HostNetwork, exchange: Exchange): Promise<void> {
  const { query } = exchange;
  const parsed = tcpServerQuery.safeParse({
    token: query.get('token'),
    containers: query.getAll('container'),
    addresses: query.getAll('address'),
  });
  if (!parsed.success || parsed.data.containers.length !== parsed.data.addresses.length)
    throw new AppError('invalid', 'token must be a port number, and each container needs an IP address');
  const { token, containers, addresses } = parsed.data;
  const diagnostics = await network.diagnostics();
  using resources = new DisposableStack();
  const tests = addresses.flatMap((address, index) => {
    const id = containers[index] ?? '';
    const namespace = id === '' ? undefined : (network.sandbox(id)?.namespacePath ?? '');
    // Skip a container that has just stopped, because it cannot receive the connection.
    if (namespace === '') return [];
    return [[id, resources.use(diagnostics.openTcpServer({ namespace, address }, token))] as const];
  });
  await measureOnRequest(exchange, new Map(tests));
}

async function measureOnRequest(
  exchange: Exchange,
  tests: ReadonlyMap<string, TcpTest>,
  sequence?: number,
): Promise<void> {
  const headers = sequence === undefined ? {} : { 'Tallship-Sequence': String(sequence) };
  const output = exchange.stream('application/json', 200, headers);
  output.write('\n');
  const request = await exchange.json(tcpEnd);
  const results: TcpMeasurement[] = [];
  for (const [containerId, test] of tests) {
    // Skip a failed measurement, because the container may have stopped and the response status has already been sent.
    const quality = await test.measure(request).catch(() => undefined);
    if (quality !== undefined) results.push({ containerId, quality });
  }
  output.end(JSON.stringify(results));
}

/** Captures packets from the start of the response until the request body arrives. The body gives the port of the connection to report. */
async function watch(network: HostNetwork, exchange: Exchange): Promise<void> {
  const { query } = exchange;
  const parsed = watchQuery.safeParse({ token: query.get('token') ?? undefined, peers: query.getAll('peer') });
  if (!parsed.success) throw new AppError('invalid', 'token must be a port number, and peer an IP address');
  const { token, peers } = parsed.data;
  await using capture = await (
    await network.diagnostics()
  ).capture({
    flow: { from: exchange.text('from'), to: exchange.text('to'), token },
    // Skip a container that has just stopped, because it sees no packets.
    containers: query.getAll('container').flatMap((id) => {
      const namespace = token === undefined ? namespaceOf(network, id) : (network.sandbox(id)?.namespacePath ?? '');
      return namespace === '' ? [] : [{ id, namespace }];
    }),
    network: exchange.text('network'),
    gateways: query.getAll('gateway'),
    findDrops: exchange.text('drops') === 'true',
    encryptedPeers: peers,
  });
  const output = exchange.stream('application/json');
  output.write('\n');
  const { port } = await exchange.json(watchEnd);
  output.end(JSON.stringify(token === undefined ? (await capture.read(port)).hops : await capture.read(0)));
}
