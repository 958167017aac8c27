import { Command, Option } from 'commander';
import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import type { Node } from '../../../proto/model/index.ts';
import { toAppError } from '../../../proto/rpc/error.ts';
import type { Context } from '../../context.ts';
import { columnsOf, isTerminal, print } from '../../base/io.ts';
import { yamlOf } from '../../output/list.ts';
import { printDrawing, type Paint } from '../../output/paint.ts';
import type { Topology } from '../../topology/model.ts';
import { drawPart } from '../../topology/part/draw-part.ts';
import { entryTest, narrowTopology, selectPart, trafficFilter } from '../../topology/part/select-part.ts';
import { parseReference, type Reference } from '../../topology/part/subject.ts';
import { problemsOf } from '../../topology/problems.ts';
import { drawTopology, isLarge, type PictureOptions } from '../../topology/picture.ts';
import { collectTopology, collectWorkloads } from '../../topology/collect.ts';
import { Schedule } from '../../topology/schedule.ts';
import { subnetsOf } from '../../topology/subnets.ts';
import { overviewOf } from '../../topology/summary.ts';
import { drawEntries } from '../shared/draw-status.ts';
import { isOfNetwork, isOfUnderlay, listIfKnown, noteEntries } from '../shared/problems.ts';
import { readPastTopology, type Past } from './past-topology.ts';
import type { PictureInput } from './topology-picture.ts';
import { resolveSubject, withAlternative } from './topology-subject.ts';
import { drawTraffic, readTraffic } from './topology-traffic.ts';

export function topologyCommand(context: Context): Command {
  return new Command('topology')
    .description('Show hosts, networks and containers from kernel state, drift, and recent traffic')
    .argument('[part]', 'a host, service, stack or network to show in detail, as NAME or KIND/NAME')
    .addOption(
      new Option(
        '-o, --output <format>',
        'output format; on a terminal, a large cluster is summarized unless this is wide',
      )
        .choices(['picture', 'wide', 'json', 'yaml', 'dot'])
        .default('picture'),
    )
    .option('--at <time>', 'show the recorded state at a time such as 03:12, 10m or a timestamp')
    .action(async (name: string | undefined, { output, at }: { output: string; at?: string }) => {
      const reference = name === undefined ? undefined : parseReference(name);
      const past = at === undefined ? undefined : await readPastTopology(context, at);
      await (reference === undefined ? showWhole(context, output, past) : showPart(context, reference, output, past));
    });
}

async function showWhole(context: Context, output: string, past: Past | undefined): Promise<void> {
  const { io } = context;
  const [topology, traffic] = await readTopologyWith(context, past, readTraffic(context, past?.snapshot));
  const list = await readList(context, topology);
  const { problems = [], risks = [] } = list ?? {};
  const faults = problems.filter(isOfUnderlay);
  const document = { ...topology, traffic, ...(list && { problems }) };
  if (output === 'json') print(io, JSON.stringify(document, undefined, 2));
  else if (output === 'yaml') print(io, await yamlOf(document));
  else if (output === 'dot') await printDot(context, { topology, traffic, past, listed: list?.all });
  else {
    const columns = columnsOf(io.stdout);
    const isPiped = output !== 'wide' && !isTerminal(io.stdout);
    const isSummary = output !== 'wide' && !isPiped && isLarge(topology);
    const overview = isSummary
      ? overviewOf(topology, past?.snapshot ?? (await collectWorkloads(context)), await listNodes(context, past))
      : undefined;
    printDrawing(io, { topology, problems, overview, unmeasured: past?.unmeasured }, (shown, paint) =>
      drawTopology(shown.topology, {
        columns,
        paint,
        traffic: drawTraffic(traffic, past !== undefined, columns),
        records: past?.snapshot,
        unmeasured: shown.unmeasured,
        overview: shown.overview,
        namesAllBackends: isPiped,
        listed: list && drawListed(shown.problems, paint, columns, context.io.clock.now()),
      }),
    );
  }
  noteEntries(context, [...(output === 'dot' ? problems : []), ...risks]);
  // A fault that was measured just now fails the command too, because scripts run it right after a change, and without a leader.
  context.exitCode = faults.length + problemsOf(topology).length === 0 ? 0 : 1;
}

async function showPart(context: Context, reference: Reference, output: string, past: Past | undefined): Promise<void> {
  const { io } = context;
  const records = Promise.all([past?.snapshot ?? collectWorkloads(context), listNodes(context, past)]);
  const [topology, [workloads, nodes]] = await readTopologyWith(context, past, records);
  const subject = await resolveSubject(context, reference, topology, workloads);
  const part = selectPart(topology, workloads, subject);
  const traffic = await readTraffic(context, past?.snapshot, trafficFilter(part)).catch((error: unknown) => {
    throw io.signal.aborted ? error : withAlternative(toAppError(error), subject);
  });
  const list = await readList(context, topology);
  const isOwn = entryTest(topology, part);
  const problems = list?.problems.filter(isOwn) ?? [];
  const { members: tasks, tunnels, faults } = part;
  const narrowed = narrowTopology(topology, part);
  const document = { subject, tasks, tunnels, faults, ...narrowed, traffic, ...(list && { problems }) };
  if (output === 'json') print(io, JSON.stringify(document, undefined, 2));
  else if (output === 'yaml') print(io, await yamlOf(document));
  else if (output === 'dot') await printDot(context, { topology, traffic, past, listed: list?.all, subject });
  else {
    const columns = columnsOf(io.stdout);
    const isWide = output === 'wide' || !isTerminal(io.stdout);
    printDrawing(io, { topology, part, problems, unmeasured: past?.unmeasured }, (shown, paint) =>
      drawPart(shown.topology, shown.part, {
        columns,
        paint,
        isWide,
        traffic: drawTraffic(traffic, past !== undefined, columns, {
          showsAll: isWide,
          advice: '`-o wide` lists them',
        }),
        unmeasured: shown.unmeasured,
        subnets: subnetsOf(shown.topology, nodes),
        listed: list && drawListed(shown.problems, paint, columns, context.io.clock.now()),
        hasOtherProblems: problemsOf(topology).length > faults.length || (list?.problems.length ?? 0) > problems.length,
      }),
    );
  }
  noteEntries(context, [...(output === 'dot' ? problems : []), ...(list?.risks.filter(isOwn) ?? [])]);
  context.exitCode = faults.length > 0 || problems.some(isOfUnderlay) ? 1 : 0;
}

async function printDot(context: Context, input: PictureInput): Promise<void> {
  // Imported here, so that the other formats do not load the dashboard's model.
  const { drawDot } = await import('./topology-picture.ts');
  print(context.io, await drawDot(context, input));
}

/** Reads the hosts while `other` is pending, and removes the progress line as soon as either fails. */
function readTopologyWith<T>(context: Context, past: Past | undefined, other: Promise<T>): Promise<[Topology, T]> {
  const schedule = new Schedule(context.io);
  return Promise.all([past?.topology ?? collectTopology(context, schedule), other]).finally(() =>
    schedule[Symbol.dispose](),
  );
}

async function listNodes(context: Context, past: Past | undefined): Promise<readonly Node[]> {
  return past?.snapshot.nodes ?? (context.hasManager ? (await context.control()).list('NODE') : []);
}

/** The network's entries of the leader's list, and `all` of its problems. Undefined for a past time, and without a manager. */
async function readList(
  context: Context,
  { atMs, hosts }: Topology,
): Promise<Record<'problems' | 'risks' | 'all', OpenProblem[]> | undefined> {
  if (atMs !== undefined || hosts.every(({ nodeId }) => nodeId === undefined)) return undefined;
  const { problems, risks } = await listIfKnown(context);
  return { problems: problems.filter(isOfNetwork), risks: risks.filter(isOfNetwork), all: problems };
}

function drawListed(
  problems: readonly OpenProblem[],
  paint: Paint,
  width: number,
  nowMs: number,
): PictureOptions['listed'] {
  return {
    entries: drawEntries(problems, { paint, width, nowMs, all: false }).slice(0, -1),
    faults: problems.filter(isOfUnderlay),
  };
}
