import { Command, Option } from 'commander';
import type { Context } from '../../context.ts';
import { print } from '../../io.ts';
import { painterOf } from '../../output/paint.ts';
import { drawTrace } from '../../topology/draw-trace.ts';
import { runTrace } from '../../topology/run-trace.ts';

export function traceCommand(context: Context): Command {
  return new Command('trace')
    .description('Trace a connection between containers and report where packets are dropped')
    .argument('<from>', 'a container, a task (shop_web.1) or a service (shop_web)')
    .argument('<to>', 'destination name or address with an optional TCP port, such as api:8080')
    .addOption(new Option('-o, --output <format>', 'output format').choices(['picture', 'json']).default('picture'))
    .action(async (from: string, to: string, { output }: { output: string }) => {
      const report = await runTrace(context, from, to);
      const { traces } = report;
      const { io } = context;
      if (output === 'json') print(io, JSON.stringify(report, undefined, 2));
      else for (const line of drawTrace(report, painterOf(io))) print(io, line);
      context.exitCode = traces.length > 0 && traces.every(({ reason }) => reason === undefined) ? 0 : 1;
    });
}
