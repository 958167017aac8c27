import { Command, Option } from 'commander';
import type { ProbeResult } from '../../../proto/model/index.ts';
import type { Context } from '../../context.ts';
import { note, print } from '../../io.ts';
import { painterOf } from '../../output/paint.ts';
import { renderTable } from '../../output/table.ts';
import { pairsOf, type Pair } from '../../topology/pairs.ts';
import { observationOf, shortName } from '../../topology/model.ts';
import { observe } from './observe.ts';

export function checkCommand(context: Context): Command {
  return new Command('check')
    .description('Test connectivity to every container on overlay networks from each other host')
    .addOption(new Option('-o, --output <format>', 'output format').choices(['table', 'json']).default('table'))
    .action(async ({ output }: { output: string }) => {
      const { io } = context;
      const topology = await observe(context);
      const groups = pairsOf(topology);
      const results = (await Promise.all(groups.map((group) => probe(context, group)))).flat();
      const lost = results.filter(({ tookMs }) => tookMs === undefined);
      if (output === 'json') print(io, JSON.stringify(results, undefined, 2));
      else for (const line of describe(results, lost, painterOf(io))) print(io, line);
      const silent = topology.hosts.filter((host) => observationOf(host) === undefined).map(({ name }) => name);
      if (silent.length > 0) note(io, `skipped because their agents are unreachable: ${silent.join(', ')}`);
      context.exitCode = lost.length + silent.length === 0 ? 0 : 1;
    });
}

interface Result extends Pair {
  /** Absent when nothing came back. */
  readonly tookMs?: number;
}

const probesAtOnce = 200;

async function probe(
  context: Context,
  { nodeId, container, pairs }: ReturnType<typeof pairsOf>[number],
): Promise<Result[]> {
  const engine = await context.engine(nodeId === '' ? context.node : nodeId);
  const results: Result[] = [];
  for (let start = 0; start < pairs.length; start += probesAtOnce) {
    const some = pairs.slice(start, start + probesAtOnce);
    const body = { container, targets: some.map(({ address }) => ({ address, port: 0 })) };
    const outcomes = await engine.json<ProbeResult[]>('POST', '/tallship/network/probe', { body });
    results.push(...some.map((pair, index) => withTime(pair, outcomes[index])));
  }
  return results;
}

function withTime(pair: Pair, outcome: ProbeResult | undefined): Result {
  return outcome?.outcome === 'answered' ? { ...pair, tookMs: outcome.tookMs } : pair;
}

function describe(results: readonly Result[], lost: readonly Result[], paint: ReturnType<typeof painterOf>): string[] {
  if (results.length === 0) return ['no overlay network has containers on more than one host'];
  const networks = new Set(results.map(({ network }) => network)).size;
  const paths = `${results.length} paths between containers on different hosts, on ${networks} ${networks === 1 ? 'network' : 'networks'}`;
  if (lost.length === 0) return [paint('green', `all answer: ${paths}`)];
  const [first] = lost;
  return [
    ...renderTable(
      ['NETWORK', 'FROM', 'TO', 'ADDRESS'],
      lost.map(({ network, from, to, address }) => [
        network,
        `${from.host} ${shortName(from.container)}`,
        `${to.host} ${shortName(to.container)}`,
        address,
      ]),
    ),
    '',
    paint('red', `${lost.length} unreachable out of ${paths}`),
    ...(first === undefined
      ? []
      : [`to locate the packet loss, run: tsctl network trace ${shortName(first.from.container)} ${first.address}`]),
  ];
}
