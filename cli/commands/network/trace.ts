import { isIP } from 'node:net';
import { PassThrough } from 'node:stream';
import { Command, Option } from 'commander';
import type { Listener, ProbeResult, HopObservation } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { textOf } from '../../client/engine.ts';
import type { Context } from '../../context.ts';
import { print } from '../../io.ts';
import { painterOf } from '../../output/paint.ts';
import { drawTrace, type Trace } from '../../topology/draw-trace.ts';
import { observationOf, shortName, type Topology } from '../../topology/model.ts';
import { explain, hopsOf } from '../../topology/hops.ts';
import {
  backendsOf,
  findContainers,
  parseTarget,
  sharedAddresses,
  pathTo,
  type TraceEndpoint,
  type TracePath,
} from '../../topology/trace-path.ts';
import { observe } from './observe.ts';

export function traceCommand(context: Context): Command {
  return new Command('trace')
    .description('Trace a connection between containers and report where packets are dropped')
    .argument('<from>', 'a container, a task (shop_web.1) or a service (shop_web)')
    .argument('<to>', 'destination name or address with an optional TCP port, such as api:8080')
    .addOption(new Option('-o, --output <format>', 'output format').choices(['picture', 'json']).default('picture'))
    .action(async (from: string, to: string, { output }: { output: string }) => {
      const topology = await observe(context);
      const [sender] = findContainers(topology, from);
      if (sender === undefined) throw new AppError('notFound', unknownContainer(topology, from));
      const { name, port } = parseTarget(to);
      const addresses = await addressesOf(context, topology, sender, name);
      const targets = [...new Set(addresses.flatMap((address) => backendsOf(topology, sender, address)))];
      const traces = await Promise.all(
        targets.map((address) => follow(context, topology, pathTo(topology, sender, address), port)),
      );
      const { io } = context;
      if (output === 'json') print(io, JSON.stringify({ name, addresses, port, traces }, undefined, 2));
      else for (const line of drawTrace({ name, addresses, port, traces }, painterOf(io))) print(io, line);
      context.exitCode = traces.length > 0 && traces.every(({ reason }) => reason === undefined) ? 0 : 1;
    });
}

function unknownContainer(topology: Topology, name: string): string {
  const silent = topology.hosts.filter((host) => observationOf(host) === undefined).map((host) => host.name);
  const unseen = silent.length === 0 ? '' : ` (${silent.join(', ')} did not answer)`;
  return `no container "${name}" with its own network namespace was found${unseen}; see \`tsctl network topology\``;
}

/** As the container itself would find them; a task's own name is known to people, not to its neighbours. */
async function addressesOf(
  context: Context,
  topology: Topology,
  from: TraceEndpoint,
  name: string,
): Promise<readonly string[]> {
  if (isIP(name) !== 0) return [name];
  const engine = await engineOf(context, topology, from.host);
  const query = { container: from.containerId };
  const found = await engine.json<string[]>('GET', `/tallship/network/names/${encodeURIComponent(name)}`, { query });
  const [other] = found.length > 0 ? [] : findContainers(topology, name);
  const all = other === undefined ? found : sharedAddresses(topology, from, other);
  // Either family will do; most programs take the first that answers.
  const ipv4 = all.filter((address) => isIP(address) === 4);
  if (all.length > 0) return ipv4.length > 0 ? ipv4 : all;
  const reason =
    other === undefined ? `cannot resolve the name "${name}"` : `shares no network with ${shortName(other.container)}`;
  throw new AppError(
    'notFound',
    `${shortName(from.container)} ${reason}; \`tsctl network topology\` lists each network's containers`,
  );
}

function engineOf(context: Context, { hosts }: Topology, name: string) {
  const host = hosts.find((each) => each.name === name);
  return context.engine((host && observationOf(host)?.nodeId) || context.node);
}

async function follow(context: Context, topology: Topology, way: TracePath, port: number): Promise<Trace> {
  const { from, to, sender, address, network } = way;
  const hosts = [...new Set([from.host, ...(to === undefined ? [] : [to.host])])];
  const query = { from: sender, to: address, network: network.id };
  const watches = await Promise.all(
    hosts.map(async (host) => {
      const containers = [from, ...(to === undefined ? [] : [to])].filter((endpoint) => endpoint.host === host);
      const container = containers.map(({ containerId }) => containerId);
      return { host, ...(await watch(await engineOf(context, topology, host), { ...query, container })) };
    }),
  );
  const engine = await engineOf(context, topology, from.host);
  const body = { container: from.containerId, targets: [{ address, port }] };
  const [result] = await engine.json<ProbeResult[]>('POST', '/tallship/network/probe', { body });
  if (result === undefined) throw new AppError('internal', `${from.host} returned no probe result`);
  const seen = await Promise.all(watches.map(async ({ host, end }) => [host, await end(result.localPort)] as const));
  const stations = hopsOf(way, new Map(seen));
  const listeners = result.outcome === 'refused' && to !== undefined ? await listenersOf(context, topology, to) : [];
  const reason = explain(way, port, { ...result, listeners }, stations);
  return { way, tookMs: result.tookMs, stations, ...(reason === undefined ? {} : { reason }) };
}

async function listenersOf(
  context: Context,
  topology: Topology,
  { host, containerId }: TraceEndpoint,
): Promise<Listener[]> {
  const engine = await engineOf(context, topology, host);
  return engine.json('GET', `/tallship/network/listeners/${containerId}`);
}

type Engine = Awaited<ReturnType<Context['engine']>>;

/** Resolves when the host watches. `end` gives what it saw of the connection from that port. */
async function watch(
  engine: Engine,
  query: Readonly<Record<string, string | readonly string[]>>,
): Promise<{ end: (port: number) => Promise<HopObservation[]> }> {
  const request = new PassThrough();
  const headers = { 'content-type': 'application/json' };
  const response = await engine.stream('POST', '/tallship/network/watch', { query, headers, stream: request });
  return {
    async end(port) {
      request.end(JSON.stringify({ port }));
      return JSON.parse(await textOf(response)) as HopObservation[];
    },
  };
}
