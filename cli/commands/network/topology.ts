import { Command, Option } from 'commander';
import type { Context } from '../../context.ts';
import { columnsOf, isTerminal, print } from '../../base/io.ts';
import { yamlOf } from '../../output/list.ts';
import { printDrawing } from '../../output/paint.ts';
import { dotOf } from '../../topology/dot.ts';
import { problemsOf } from '../../topology/problems.ts';
import { drawTopology } from '../../topology/picture.ts';
import { collectTopology } from '../../topology/collect.ts';
import { Schedule } from '../../topology/schedule.ts';
import { drawEntries } from '../shared/draw-status.ts';
import { isOfNetwork, isOfUnderlay, listIfKnown, noteEntries } from '../shared/problems.ts';
import { readPastTopology } from './past-topology.ts';
import { drawTraffic, readTraffic } from './topology-traffic.ts';

export function topologyCommand(context: Context): Command {
  return new Command('topology')
    .description('Show hosts, networks and containers from kernel state, drift, and recent traffic')
    .addOption(
      new Option(
        '-o, --output <format>',
        'output format; on a terminal, a large cluster is summarized unless this is wide',
      )
        .choices(['picture', 'wide', 'json', 'yaml', 'dot'])
        .default('picture'),
    )
    .option('--at <time>', 'show the recorded state at a time such as 03:12, 10m or a timestamp')
    .action(async ({ output, at }: { output: string; at?: string }) => {
      const past = at === undefined ? undefined : await readPastTopology(context, at);
      const { io } = context;
      const schedule = new Schedule(io);
      const [topology, traffic] = await Promise.all([
        past?.topology ?? collectTopology(context, schedule),
        readTraffic(context, past?.snapshot),
      ]).finally(() => schedule[Symbol.dispose]());
      const hasList = past === undefined && topology.hosts.some(({ nodeId }) => nodeId !== undefined);
      const list = hasList ? await listIfKnown(context) : undefined;
      const problems = list?.problems.filter(isOfNetwork) ?? [];
      const faults = problems.filter(isOfUnderlay);
      const document = { ...topology, traffic, ...(list && { problems }) };
      if (output === 'json') print(io, JSON.stringify(document, undefined, 2));
      else if (output === 'yaml') print(io, await yamlOf(document));
      else if (output === 'dot') print(io, dotOf(topology, traffic, faults));
      else {
        const columns = columnsOf(io.stdout);
        const lines = drawTraffic(traffic, past !== undefined, columns);
        printDrawing(io, { topology, problems }, (shown, paint) => {
          const entries = drawEntries(shown.problems, { paint, width: columns || 80, all: false }).slice(0, -1);
          const isWide = output === 'wide' || !isTerminal(io.stdout);
          return drawTopology(shown.topology, {
            columns,
            paint,
            traffic: lines,
            isWide,
            listed: list && { entries, faults },
          });
        });
      }
      noteEntries(context, [...(output === 'dot' ? problems : []), ...(list?.risks.filter(isOfNetwork) ?? [])]);
      // A fault that was measured just now fails the command too, because scripts run it right after a change, and without a leader.
      context.exitCode = faults.length + problemsOf(topology).length === 0 ? 0 : 1;
    });
}
